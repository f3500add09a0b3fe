import { isDeepStrictEqual } from 'node:util';
import { groupBy } from '../../base/group-by.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import type { Count } from '../netlink/nft-table.ts';
import type { Netlink } from '../netlink/socket.ts';
import type { DoorsStatus, DoorTable } from './api.ts';
import { enableForwarding, findUplinks, restoreForwarding } from './forwarding.ts';
import { type HostNetwork, openHostNetwork } from './host-network.ts';
import type { LeaseTable } from './lease-table.ts';
import { resolversOf } from './resolvers.ts';
import { liveHosts, refusedSet, rulesetOf } from './ruleset.ts';
import { type SavedDoors, saveDoors } from './saved.ts';
import { stalledWatch } from './stalled.ts';

export interface PacketFilterOptions {
  /** doors.json */
  readonly file: string;
  readonly saved: SavedDoors;
  readonly leases: Pick<LeaseTable, 'all' | 'saved'>;
  readonly log: Pick<TreeLog, 'warn' | 'error'>;
}

/** Keeps the kernel's rules and doors.json equal to the leases and the table of doors. */
export interface PacketFilter {
  /** Makes the next `write` apply the rules. */
  invalidate(): void;
  /** Never throws. After a failure, the next call tries again. */
  write(): void;
  writeOrThrow(): void;
  /** Returns the hosts that were live in the previous table, but are not in this one. */
  setTable(table: DoorTable): ReadonlySet<string>;
  abortConnections(hosts: ReadonlySet<string>, containers: readonly Netlink[]): void;
  /** Notices what others have changed, such as a reload of the firewall that has removed all tables. */
  inspect(): void;
  /** The refused connections of a container at the last `inspect`, the most frequent first. */
  refusedOf(address: string): readonly Count[];
  status(): DoorsStatus;
  /** Undoes the changes to the host. */
  remove(): void;
  close(): void;
}

export function packetFilter({ file, saved, leases, log }: PacketFilterOptions): PacketFilter {
  let { table, uplinks } = saved;
  let resolvers: ReadonlyMap<string, readonly string[]> = new Map();
  let refused: ReadonlyMap<string, readonly Count[]> = new Map();
  let host: HostNetwork | null = null;
  let status: DoorsStatus = { version: null, problem: null };
  let isChanged = true;
  const watchStalled = stalledWatch((message) => log.warn(`door-network: ${message}`));
  const links = (): readonly string[] => leases.all().map(({ link }) => link);

  function currentResolvers(): typeof resolvers {
    const files = new Set(leases.all().map(({ wish }) => wish.resolvConf));
    return new Map([...files].map((each) => [each, resolversOf(each, (path) => readIfThere(path) ?? '')]));
  }

  function write(): void {
    if (!isChanged) return;
    try {
      host ??= openHostNetwork();
      resolvers = currentResolvers();
      uplinks = findUplinks(uplinks);
      host.apply(rulesetOf({ table, uplinks, leases: leases.all(), resolvers }));
      saveDoors(file, { table, uplinks, ...leases.saved() });
      enableForwarding(uplinks, links());
      watchStalled(table?.doors.some(({ remote }) => Object.keys(remote).length > 0) === true);
      isChanged = false;
      status = { version: table?.version ?? null, problem: null };
    } catch (error) {
      const { message } = error as Error;
      if (message !== status.problem) log.error(`door-network: ${message}`);
      status = { ...status, problem: message };
    }
  }

  return {
    invalidate() {
      isChanged = true;
    },
    write,
    writeOrThrow() {
      isChanged = true;
      write();
      if (status.problem !== null) throw new Error(`door-network: ${status.problem}`);
    },
    setTable(next) {
      const gone = new Set(liveHosts(table));
      for (const each of liveHosts(next)) gone.delete(each);
      table = next;
      return gone;
    },
    abortConnections: (hosts, containers) => host?.abortConnections(hosts, containers),
    inspect() {
      if (host === null || status.problem !== null) return;
      isChanged ||=
        !host.isCurrent() ||
        !isDeepStrictEqual(uplinks, findUplinks(uplinks)) ||
        !isDeepStrictEqual(resolvers, currentResolvers());
      if (!isChanged) enableForwarding(uplinks, links());
      const counts = host.counts(refusedSet.name).toSorted((a, b) => b.packets - a.packets);
      refused = groupBy(counts, ({ source }) => source);
    },
    refusedOf: (address) => refused.get(address) ?? [],
    status: () => status,
    remove() {
      if (host === null) return;
      restoreForwarding(uplinks);
      host.remove();
      saveDoors(file, { ...leases.saved(), table, leases: [], uplinks: [] });
    },
    close: () => watchStalled(false),
  };
}

import { join } from 'node:path';
import type { Addr } from '../../base/address.ts';
import { joinAddr } from '../../base/address.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { ipv6Of } from '../ipv6/addresses.ts';
import { connectIpv6 } from '../ipv6/shell.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import type { Count } from '../netlink/nft-table.ts';
import type { LocalBlockage, PathsStatus } from '../paths/api.ts';
import { hostPaths } from '../paths/host-paths.ts';
import { localPaths } from '../paths/local-paths.ts';
import { type SleepControl, sleepers } from '../sleep/shell.ts';
import type { Instance } from '../supervise/state.ts';
import { BadRequest } from '../tree/bad-request.ts';
import { nextIdleTickMs } from '../tree/idle-ticks.ts';
import type { TunnelStatus } from '../tunnel/api.ts';
import { hostTunnel } from '../tunnel/tunnel.ts';
import {
  type CheckVerdicts,
  type DoorsStatus,
  type DoorTable,
  doorAddress,
  type InstanceNetwork,
  type PublishingStatus,
} from './api.ts';
import { bootTable } from './boot-table.ts';
import { isServing, type Lease, portsOf } from './lease.ts';
import { leaseTable } from './lease-table.ts';
import { fitContainer } from './mtu.ts';
import type { HostsEntry } from './names.ts';
import { type PacketFilter, packetFilter } from './packet-filter.ts';
import { drainLookMs, programWatch } from './programs.ts';
import type { Run } from './run.ts';
import { readSavedDoors } from './saved.ts';

export interface DoorNetworkOptions {
  readonly runtimeDir: string;
  readonly processesDir: string;
  readonly tunnelKeyFile: string;
  /** Why the key of the tunnel may belong to another machine, or null. */
  readonly doubt: () => string | null;
  readonly log: Pick<TreeLog, 'info' | 'warn' | 'error'>;
  readonly nowMs: () => number;
  /** The instance has no connections left, or its time to drain is over. */
  readonly drained: (name: string) => void;
  /** The address, the ports or the door of an instance have changed. */
  readonly changed: () => void;
  readonly control: SleepControl;
}

/** Connects the leases to running programs, the agent and the kernel. */
export interface DoorNetwork extends Pick<PacketFilter, 'allow' | 'namesOf' | 'namesRevision' | 'helperPids'> {
  /** The host stays untouched until this is called. */
  enable(): void;
  /** Call before each start. Returns words for the knot's plan. Throws unless the container will be isolated. */
  admit(instance: DesiredInstance): readonly string[];
  /** Call when instances have changed. Sleeping ones are missing until the tree `isConfigured`. */
  follow(instances: ReadonlyMap<string, Instance>, isConfigured: boolean): void;
  /** Shuts the door. Returns the latest time of `drained`, or null if the instance can be stopped now. */
  drain(name: string): number | null;
  putDoors(table: DoorTable): void;
  putChecks(verdicts: CheckVerdicts): void;
  putReadiness(verdicts: CheckVerdicts): void;
  addressOf(name: string): string | null;
  statusOf(name: string): { readonly network?: InstanceNetwork };
  status(): {
    readonly doors?: DoorsStatus;
    readonly publishing?: PublishingStatus;
    readonly tunnel?: TunnelStatus | undefined;
    readonly paths?: PathsStatus;
  };
  testPaths(): Promise<{ readonly blocked: LocalBlockage | null }>;
  /** Undoes the changes to the host. Call when all containers have exited. */
  remove(): void;
  close(): void;
}

/** Three missed rounds of checks. */
const agentSilenceMs = 6_000;
/** For each instance, in the status. */
const maxListed = 20;

export function doorNetwork(options: DoorNetworkOptions): DoorNetwork {
  const { runtimeDir, tunnelKeyFile, log, nowMs, drained } = options;
  const file = join(runtimeDir, 'doors.json');
  const forBoot = bootTable(options.processesDir, (line) => log.warn(line));
  const saved = readSavedDoors(file, (line) => log.warn(line), forBoot.read);
  const leases = leaseTable(saved, () => {
    filter.invalidate();
    options.changed();
  });
  const tunnel = hostTunnel({
    keyFile: tunnelKeyFile,
    doubt: options.doubt,
    configFile: join(runtimeDir, 'tunnel.conf'),
    mayExist: saved.table?.tunnel !== undefined,
    warn: (message) => log.warn(`tunnel: ${message}`),
  });
  const filter = packetFilter({ file, saved, tunnel, leases, log });
  const programs = programWatch({ leases, nowMs, exited: settle, changed: options.changed, drained });
  const sleep = sleepers({ leases, filter, programs, control: options.control, log, nowMs });
  const warn = (message: string): void => log.warn(`path tests: ${message}`);
  const paths = localPaths({ filter: filter.forTests, changed: (isLocal) => filter.avoid({ isLocal }), warn });
  const others = hostPaths({
    table: () => filter.forTests()?.table ?? null,
    unreachable: saved.unreachable,
    changed(hosts) {
      log.info(`path tests: the doors of ${hosts.length === 0 ? 'all hosts' : `${hosts.join(', ')} do not`} answer`);
      filter.avoid({ hosts });
    },
    warn,
  });
  let isEnabled = saved.leases.length > 0;
  let checkedAtMs = performance.now();
  let inspectAtMs = 0;
  let timer: NodeJS.Timeout | undefined;

  function attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      log.warn(`door-network: ${(error as Error).message}`);
    }
  }

  function tick(): void {
    const now = performance.now();
    if (now >= inspectAtMs) {
      inspectAtMs = nextIdleTickMs(now);
      attempt(filter.inspect);
    }
    if (leases.hasAgent() && now - checkedAtMs > agentSilenceMs) leases.judge(null);
    for (const lease of leases.all()) attempt(() => programs.look(lease, now, inspectAtMs));
    settle();
  }

  function fitLinks(): void {
    const sizes = filter.sizes();
    for (const { name, link, address, pid } of leases.all()) {
      const run = programs.get(name);
      if (run === undefined || pid === null) continue;
      if (filter.hasIpv6() && !run.hasIpv6) {
        run.hasIpv6 = true;
        attempt(() => connectIpv6({ link, address }, pid));
      }
      if (run.sizes === sizes) continue;
      run.sizes = sizes;
      attempt(() => fitContainer(link, pid, sizes));
    }
  }

  function settle(): void {
    if (!isEnabled) return;
    filter.write();
    sleep.advance();
    fitLinks();
    paths.start();
    others.start();
    const atMs = Math.min(inspectAtMs, ...programs.all().map(({ lookAtMs }) => lookAtMs));
    clearTimeout(timer);
    // Timers count whole milliseconds, and one that fires early would have nothing to do.
    timer = setTimeout(tick, Math.max(1, Math.ceil(atMs - performance.now()) + 1));
  }

  function release(name: string): void {
    programs.release(name);
    leases.release(name);
  }

  return {
    enable() {
      isEnabled = true;
    },
    admit(instance) {
      if (instance.network === undefined) {
        release(instance.name);
        return [];
      }
      const { link, address } = leases.grant(instance, instance.network);
      programs.forget(instance.name);
      isEnabled = true;
      filter.writeOrThrow();
      return [
        'routed-network',
        link,
        address,
        doorAddress,
        ...(filter.hasIpv6() ? ['routed-ipv6', ipv6Of(address)] : []),
      ];
    },
    follow(instances, isConfigured) {
      for (const { name, phase, desired } of instances.values()) {
        if (phase === 'asleep' && desired?.network && !leases.get(name)) leases.grant(desired, desired.network);
      }
      for (const lease of leases.all()) {
        const instance = instances.get(lease.name);
        if (instance !== undefined) programs.follow(lease, instance);
        else if (isConfigured || lease.sleep === undefined) release(lease.name);
      }
      settle();
    },
    drain(name) {
      const [lease, run] = [leases.get(name), programs.get(name)];
      if (lease?.wish.door === null) leases.update(name, { isReady: false });
      if (lease === undefined || lease.wish.door === null || run === undefined) return null;
      const drainUntilMs = lease.drainUntilMs ?? nowMs() + lease.wish.door.drainMs;
      leases.update(name, { drainUntilMs });
      if (isEnabled) filter.write();
      // A connection that has just passed the door needs a moment to appear in the container.
      run.lookAtMs = performance.now() + drainLookMs;
      return drainUntilMs;
    },
    putDoors(table) {
      if (!isEnabled) throw new BadRequest('no sandbox has a door-network');
      const { gone, abandoned, superseded } = filter.setTable(table);
      filter.writeOrThrow();
      forBoot.keep(table);
      const containers = programs.all().map(({ sockets }) => sockets);
      const isGone = ({ host, port }: Addr): boolean =>
        gone.has(host) || superseded.some((way) => way.host === host && way.port === port);
      if (gone.size + superseded.length > 0) attempt(() => filter.abortConnections(isGone, containers));
      if (abandoned.length > 0) attempt(() => filter.sleepSupport()?.abortAttempts(abandoned));
    },
    putChecks(verdicts) {
      checkedAtMs = performance.now();
      leases.judge(verdicts);
      if (!isEnabled) return;
      filter.write();
      sleep.advance();
    },
    putReadiness(verdicts) {
      for (const [name, { pid, ok }] of Object.entries(verdicts)) {
        if (leases.get(name)?.pid === pid) leases.update(name, { isReady: ok });
      }
      if (isEnabled) filter.write();
    },
    allow: filter.allow,
    namesOf: filter.namesOf,
    namesRevision: filter.namesRevision,
    helperPids: filter.helperPids,
    addressOf: (name) => leases.get(name)?.address ?? null,
    statusOf(name) {
      const lease = leases.get(name);
      if (lease === undefined) return {};
      const network = instanceNetwork(lease, programs.get(name), filter.refusedOf(lease.address), filter.namesOf(name));
      const closedPorts = programs.closedPortsOf(name).slice(0, maxListed);
      return { network: { ...network, ...(closedPorts.length > 0 && { closedPorts }), ...sleep.reportOf(lease) } };
    },
    status: () =>
      isEnabled
        ? {
            doors: filter.status(),
            publishing: filter.publishing(),
            tunnel: tunnel.status(),
            paths: { ...paths.status(), unreachable: filter.unreachable() },
          }
        : {},
    testPaths: async () => ({ blocked: await paths.testNow() }),
    remove() {
      others.close();
      attempt(paths.close);
      attempt(filter.remove);
    },
    close() {
      isEnabled = false;
      clearTimeout(timer);
      sleep.close();
      others.close();
      attempt(paths.close);
      filter.close();
    },
  };
}

/** The address of a name is valid only on this host, so a refusal at another port of it is reported by the name. */
function named(asked: string, entries: readonly HostsEntry[]): string {
  const entry = entries.find(({ address, ports }) => ports !== undefined && asked.startsWith(`${address}:`));
  return entry === undefined ? asked : `${entry.names[0]}${asked.slice(entry.address.length)}`;
}

function instanceNetwork(
  lease: Lease,
  run: Run | undefined,
  refused: readonly Count[],
  names: readonly HostsEntry[],
): InstanceNetwork {
  const listens = new Set(run?.listening.map(({ local }) => joinAddr(local.host, local.port)));
  return {
    address: lease.address,
    listens: [...listens].sort().slice(0, maxListed),
    port: lease.port,
    ports: portsOf(lease),
    isServing: isServing(lease),
    door: lease.drainUntilMs !== null ? 'draining' : lease.isOpen ? 'open' : 'shut',
    refused: Object.fromEntries(
      refused.slice(0, maxListed).map(({ asked, packets }) => [named(asked, names), packets]),
    ),
  };
}

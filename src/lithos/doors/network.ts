import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isLoopback, joinAddr } from '../../base/address.ts';
import { groupBy } from '../../base/group-by.ts';
import type { DesiredInstance, NetworkWish } from '../instance/desired.ts';
import { readIfThere } from '../instance/state-dirs.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import type { Count } from '../netlink/nft-table.ts';
import { tcpSockets } from '../netlink/tcp-sockets.ts';
import type { Instance } from '../supervise/state.ts';
import { BadRequest } from '../tree/bad-request.ts';
import { type CheckVerdicts, type DoorsStatus, type DoorTable, doorAddress, type InstanceNetwork } from './api.ts';
import { enableForwarding, findUplinks, restoreForwarding } from './forwarding.ts';
import { type HostNetwork, openHostNetwork } from './host-network.ts';
import { findPort, freePlace, type Lease, noRun, shouldOpen } from './lease.ts';
import { resolversOf } from './resolvers.ts';
import { liveHosts, refusedSet, rulesetOf } from './ruleset.ts';
import { type Run, watchRun } from './run.ts';
import { readSavedDoors, saveDoors } from './saved.ts';
import { stalledAborter, stalledLookMs } from './stalled.ts';

export interface DoorNetworkOptions {
  readonly runtimeDir: string;
  readonly log: Pick<TreeLog, 'warn' | 'error'>;
  readonly nowMs: () => number;
  /** The instance has no connections left, or its time to drain is over. */
  readonly drained: (name: string) => void;
}

/** Connects the leases to running programs, the agent and the kernel. */
export interface DoorNetwork {
  /** The host stays untouched until this is called. */
  enable(): void;
  /** Call before each start. Returns words for the knot's plan. Throws unless the container will be isolated. */
  admit(instance: DesiredInstance): readonly string[];
  /** Call when instances have changed. */
  follow(instances: ReadonlyMap<string, Instance>): void;
  /** Shuts the door. Returns the latest time of `drained`, or null if the instance can be stopped now. */
  drain(name: string): number | null;
  putDoors(table: DoorTable): void;
  putChecks(verdicts: CheckVerdicts): void;
  addressOf(name: string): string | null;
  statusOf(name: string): { readonly network?: InstanceNetwork };
  status(): { readonly doors?: DoorsStatus };
  /** Undoes the changes to the host. Call when all containers have exited. */
  remove(): void;
  close(): void;
}

/** Three missed rounds of checks. */
const agentSilenceMs = 6_000;
const shortestLookMs = 20;
const drainLookMs = 100;
const idleLookMs = 1_000;
/** A program that has no port yet is examined again after this part of its age. */
const lookShare = 1 / 30;
/** For each instance, in the status. */
const mostListed = 20;

export function doorNetwork({ runtimeDir, log, nowMs, drained }: DoorNetworkOptions): DoorNetwork {
  const file = join(runtimeDir, 'doors.json');
  const saved = readSavedDoors(file, (line) => log.warn(line));
  const leases = new Map(saved.leases.map((lease) => [lease.name, lease]));
  const runs = new Map<string, Run>();
  let { table, cursor, uplinks } = saved;
  /** Null while no agent checks. */
  let verdicts: CheckVerdicts | null = saved.hasAgent ? {} : null;
  let checkedAtMs = performance.now();
  let resolvers: ReadonlyMap<string, readonly string[]> = new Map();
  let refused: ReadonlyMap<string, readonly Count[]> = new Map();
  let host: HostNetwork | null = null;
  let status: DoorsStatus = { version: null, problem: null };
  let isEnabled = leases.size > 0;
  let isChanged = true;
  let inspectAtMs = 0;
  let timer: NodeJS.Timeout | undefined;
  let stalledTimer: NodeJS.Timeout | undefined;
  const abortStalled = stalledAborter();

  function update(name: string, change: Partial<Lease>): void {
    const before = leases.get(name);
    if (before === undefined) return;
    const changed = { ...before, ...change };
    const after = { ...changed, isOpen: shouldOpen(changed, verdicts) };
    isChanged ||= !isDeepStrictEqual(before, after);
    leases.set(name, after);
  }

  function currentResolvers(): typeof resolvers {
    const files = new Set([...leases.values()].map(({ wish }) => wish.resolvConf));
    return new Map([...files].map((each) => [each, resolversOf(each, (path) => readIfThere(path) ?? '')]));
  }

  function links(): readonly string[] {
    return [...leases.values()].map(({ link }) => link);
  }

  /** Never throws. After a failure, the next tick tries again. */
  function write(): void {
    if (!isEnabled || !isChanged) return;
    try {
      host ??= openHostNetwork();
      resolvers = currentResolvers();
      uplinks = findUplinks(uplinks);
      const state = { table, uplinks, leases: [...leases.values()] };
      host.apply(rulesetOf({ ...state, resolvers }));
      saveDoors(file, { ...state, cursor, hasAgent: verdicts !== null });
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

  function watchStalled(hasRemote: boolean): void {
    clearInterval(stalledTimer);
    if (!hasRemote) return;
    stalledTimer = setInterval(() => {
      try {
        abortStalled();
      } catch (error) {
        // The kernel lacks a feature. The next change of the doors tries again.
        watchStalled(false);
        log.warn(`door-network: ${(error as Error).message}`);
      }
    }, stalledLookMs);
  }

  function writeOrThrow(): void {
    isChanged = true;
    write();
    if (status.problem !== null) throw new Error(`door-network: ${status.problem}`);
  }

  function attempt(action: () => void): void {
    try {
      action();
    } catch (error) {
      log.warn(`door-network: ${(error as Error).message}`);
    }
  }

  /** Notices what others have changed, such as a reload of the firewall that has removed all tables. */
  function inspectHost(): void {
    inspectAtMs = performance.now() + idleLookMs;
    if (host === null || status.problem !== null) return;
    isChanged ||=
      !host.isCurrent() ||
      !isDeepStrictEqual(uplinks, findUplinks(uplinks)) ||
      !isDeepStrictEqual(resolvers, currentResolvers());
    if (!isChanged) enableForwarding(uplinks, links());
    const counts = host.counts(refusedSet.name).toSorted((a, b) => b.packets - a.packets);
    refused = groupBy(counts, ({ source }) => source);
  }

  function lookForPort(lease: Lease, run: Run, now: number): void {
    run.lookAtMs = inspectAtMs;
    run.listening = tcpSockets(run.sockets, 'listening');
    const port = findPort(lease, run.listening);
    update(lease.name, { port });
    if (lease.wish.door === null || leases.get(lease.name)?.isOpen) return;
    run.lookAtMs = Math.min(inspectAtMs, now + Math.max(shortestLookMs, (now - run.sinceMs) * lookShare));
  }

  function lookForConnections({ name, port }: Lease, run: Run, untilMs: number): void {
    run.lookAtMs = performance.now() + drainLookMs;
    const connections = nowMs() < untilMs ? tcpSockets(run.sockets, 'connected') : [];
    if (connections.some(({ local, peer }) => local.port === port && !isLoopback(peer.host))) return;
    run.lookAtMs = Number.POSITIVE_INFINITY;
    drained(name);
  }

  function judge(next: CheckVerdicts | null): void {
    isChanged ||= (verdicts === null) !== (next === null);
    verdicts = next;
    for (const name of leases.keys()) update(name, {});
  }

  function tick(): void {
    const now = performance.now();
    if (now >= inspectAtMs) attempt(inspectHost);
    if (verdicts !== null && now - checkedAtMs > agentSilenceMs) judge(null);
    for (const lease of [...leases.values()]) {
      const run = runs.get(lease.name);
      if (run === undefined || run.lookAtMs > now) continue;
      const untilMs = lease.drainUntilMs;
      attempt(() => (untilMs === null ? lookForPort(lease, run, now) : lookForConnections(lease, run, untilMs)));
    }
    settle();
  }

  function settle(): void {
    if (!isEnabled) return;
    write();
    const atMs = Math.min(inspectAtMs, ...[...runs.values()].map(({ lookAtMs }) => lookAtMs));
    clearTimeout(timer);
    timer = setTimeout(tick, Math.max(1, Math.ceil(atMs - performance.now())));
  }

  function endRun(name: string): void {
    runs.delete(name);
    update(name, { ...noRun, isAlive: false });
  }

  function followProgram({ name, pid, wish, isAlive }: Lease, { knot, program, desired }: Instance): void {
    if (desired?.network !== undefined && desired.network !== wish) update(name, { wish: desired.network });
    if (knot === null && isAlive) endRun(name);
    if (program === null || (runs.has(name) && pid === program.pid)) return;
    const run = watchRun(program, (ended) => {
      if (runs.get(name) !== ended) return;
      const wasDraining = leases.get(name)?.drainUntilMs !== null;
      // With restart-process-only, the container and its network stay.
      runs.delete(name);
      update(name, noRun);
      settle();
      if (wasDraining) drained(name);
    });
    if (run !== null) runs.set(name, run);
    if (run === null || pid !== program.pid) update(name, { ...noRun, pid: run === null ? null : program.pid });
  }

  function lease({ name, sandbox }: DesiredInstance, wish: NetworkWish): Lease {
    const place = leases.get(name) ?? freePlace([...leases.values()], cursor);
    if ('cursor' in place) cursor = place.cursor;
    return { name, sandbox, address: place.address, link: place.link, wish, isAlive: true, ...noRun };
  }

  function release(name: string): void {
    runs.delete(name);
    if (leases.delete(name)) isChanged = true;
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
      const own = lease(instance, instance.network);
      runs.delete(own.name);
      leases.set(own.name, own);
      isEnabled = true;
      writeOrThrow();
      return ['routed-network', own.link, own.address, doorAddress];
    },
    follow(instances) {
      for (const each of [...leases.values()]) {
        const instance = instances.get(each.name);
        if (instance === undefined) release(each.name);
        else followProgram(each, instance);
      }
      settle();
    },
    drain(name) {
      const [own, run] = [leases.get(name), runs.get(name)];
      if (own === undefined || own.wish.door === null || run === undefined) return null;
      const drainUntilMs = own.drainUntilMs ?? nowMs() + own.wish.door.drainMs;
      update(name, { drainUntilMs });
      write();
      // A connection that has just passed the door needs a moment to appear in the container.
      run.lookAtMs = performance.now() + drainLookMs;
      return drainUntilMs;
    },
    putDoors(next) {
      if (!isEnabled) throw new BadRequest('no sandbox has a door-network');
      const gone = new Set(liveHosts(table));
      for (const each of liveHosts(next)) gone.delete(each);
      table = next;
      writeOrThrow();
      const containers = [...runs.values()].map(({ sockets }) => sockets);
      if (gone.size > 0) attempt(() => host?.abortConnections(gone, containers));
    },
    putChecks(next) {
      checkedAtMs = performance.now();
      judge(next);
      write();
    },
    addressOf: (name) => leases.get(name)?.address ?? null,
    statusOf(name) {
      const own = leases.get(name);
      if (own === undefined) return {};
      const listens = new Set(runs.get(name)?.listening.map(({ local }) => joinAddr(local.host, local.port)));
      const counts = refused.get(own.address)?.slice(0, mostListed) ?? [];
      const network: InstanceNetwork = {
        address: own.address,
        listens: [...listens].sort().slice(0, mostListed),
        port: own.port,
        door: own.drainUntilMs !== null ? 'draining' : own.isOpen ? 'open' : 'shut',
        refused: Object.fromEntries(counts.map(({ asked, packets }) => [asked, packets])),
      };
      return { network };
    },
    status: () => (isEnabled ? { doors: status } : {}),
    remove: () =>
      attempt(() => {
        if (host === null) return;
        restoreForwarding(uplinks);
        host.remove();
        saveDoors(file, { table, cursor, leases: [], uplinks: [], hasAgent: verdicts !== null });
      }),
    close() {
      isEnabled = false;
      clearTimeout(timer);
      watchStalled(false);
    },
  };
}

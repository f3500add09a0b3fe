import { splitAddr } from '../../../base/address.ts';
import { type Repeater, repeater } from '../../../base/repeater.ts';
import type { DoorTable } from '../../../lithos/doors/api.ts';
import { type PathResult, sampleDoors, testDoor } from '../../../lithos/paths/api.ts';
import { connectToDoor, testConnection } from '../../../lithos/paths/echo.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { Observation } from '../../model/presence.ts';
import type { AppsState } from '../../model/state.ts';
import { wayTo } from '../../model/ways.ts';
import { readinessAt } from '../../router/readiness.ts';
import { type Absence, doorsOn, observationOf, type Signs, type Watched, watchedAfter } from './decide.ts';

export interface WitnessOptions {
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  /** Null also if this host is not set up for apps. */
  readonly state: () => AppsState | null;
  readonly table: () => DoorTable | null;
  /** Takes a machine id. Without a leader, the schedule keeps removed hosts. */
  readonly isRemoved: (id: string) => boolean;
  /** Takes a machine id. A cluster that was recovered from a backup has no such record for the hosts of the original. */
  readonly isTakenBack: (id: string) => boolean;
  readonly onChange: () => void;
  readonly warn: (message: string) => void;
}

const pausesMs = { inDoubt: 500, settled: 3_000 } as const;
const routerMs = 2_000;
/** For the tunnel to a host whose removal was taken back. */
const tunnelMs = 5_000;

interface Case {
  readonly loop: Repeater;
  readonly sinceMs: number;
  watched: Watched | undefined;
  observation: Observation | undefined;
}

/** Tests the doors and the router of each host of the schedule that gossip suspects, has lost or has never heard. */
export class Witness {
  readonly #options: WitnessOptions;
  /** By hostname. */
  readonly #cases = new Map<string, Case>();
  #isStopped = false;

  constructor(options: WitnessOptions) {
    this.#options = options;
  }

  /** Call when the members or the schedule may have changed. */
  follow(): void {
    const { peers, state, isRemoved, warn } = this.#options;
    const alive = [peers.self, ...peers.members().filter(({ liveness }) => liveness === 'alive')];
    const [names, ids] = [new Set(alive.map(({ hostname }) => hostname)), new Set(alive.map(({ id }) => id))];
    const doubted = Object.entries((!this.#isStopped && state()?.hosts) || {}).flatMap(([name, { id = '' }]) =>
      names.has(name) || ids.has(id) || isRemoved(id) ? [] : name,
    );
    for (const [name, { loop }] of this.#cases) {
      if (doubted.includes(name)) continue;
      loop.stop();
      this.#cases.delete(name);
      queueMicrotask(this.#options.onChange);
    }
    for (const name of doubted) {
      if (this.#cases.has(name)) continue;
      const opened: Case = {
        loop: repeater(() => this.#round(name, opened), warn),
        sinceMs: performance.now(),
        watched: undefined,
        observation: undefined,
      };
      this.#cases.set(name, opened);
      opened.loop.wake();
    }
  }

  /** By hostname. Omits the hosts that gossip only suspects. */
  absences(): ReadonlyMap<string, Absence> {
    return new Map(this.#unheard().map(([name, { observation }]) => [name, observation?.presence ?? 'untested']));
  }

  /** For the scheduler. A host whose removal was taken back is listed without a test, until the schedule has it again. */
  observations(): Readonly<Record<string, Observation>> {
    const { state, isTakenBack } = this.#options;
    const returning = Object.entries(state()?.removed ?? {}).filter(([, { id = '' }]) => isTakenBack(id));
    return Object.fromEntries([
      ...returning.map(([name]) => [name, {}]),
      ...this.#unheard().map(([name, { observation = {} }]) => [name, observation]),
    ]);
  }

  stop(): void {
    this.#isStopped = true;
    this.follow();
  }

  #unheard(): readonly (readonly [string, Case])[] {
    this.follow();
    if (this.#cases.size === 0) return [];
    const suspected = this.#options.peers.members().filter(({ liveness }) => liveness === 'suspect');
    return [...this.#cases].filter(([name]) => !suspected.some(({ hostname }) => hostname === name));
  }

  async #round(name: string, each: Case): Promise<number> {
    const state = this.#options.state();
    if (state === null) return pausesMs.settled;
    const signs = await this.#test(state, name);
    if (signs === null) return pausesMs.inDoubt;
    const nowMs = performance.now();
    const watched = watchedAfter(each.watched, signs, nowMs);
    const isEarly = state.hosts[name]?.returning && nowMs - each.sinceMs < tunnelMs;
    if (isEarly && watched.presence === 'absent') return pausesMs.inDoubt;
    each.watched = watched;
    const before = JSON.stringify(each.observation);
    each.observation = observationOf(each.watched, nowMs);
    if (JSON.stringify(each.observation) !== before) this.#options.onChange();
    return each.watched.isInDoubt ? pausesMs.inDoubt : pausesMs.settled;
  }

  /** Programs may log a connection without a request, so their doors are tested only if the result is needed. */
  async #test(state: AppsState, name: string): Promise<Signs | null> {
    const { peers, table } = this.#options;
    const members = peers.members();
    const { address, id } = state.hosts[name] ?? {};
    // A replacement may have got its address.
    const living = [peers.self, ...members.filter(({ liveness }) => liveness === 'alive')];
    const isTaken = living.some(({ addr }) => splitAddr(addr)?.host === address);
    const way = wayTo(state, peers.self.hostname, name);
    const test = async (port: number, kind: 'connect' | 'echo' = 'connect'): Promise<PathResult> =>
      way === null || (isTaken && !way.isTunnel)
        ? 'rejected'
        : testConnection(connectToDoor(table(), way.address, port), kind);
    const router = !isTaken && hasRouter(state, name);
    // Whether large packets pass does not matter here.
    const result = await test(testDoor, 'echo').then((found) => (found === 'stalled' ? 'open' : found));
    // Only a completed connection tells a hung host from a lack of resources on this one.
    if (result === 'unclear' && (await test(testDoor)) === 'unclear') return null;
    const needsAll = peers.leadership().role === 'leader' && (result === 'open' || result === 'refused');
    const ports = doorsOn(state, name).slice(0, needsAll ? undefined : result === 'refused' ? sampleDoors : 0);
    const doors = new Map(await Promise.all(ports.map(async (port) => [port, await test(port)] as const)));
    const isMember = members.some((each) => each.id === id || each.hostname === name);
    return { testDoor: result, doors, isMember, hasRouter: result !== 'open' && (await router) };
  }
}

async function hasRouter({ hosts }: AppsState, name: string): Promise<boolean> {
  const { address = '', router } = hosts[name] ?? {};
  return router !== undefined && (await readinessAt(address, router, routerMs)) !== 'down';
}

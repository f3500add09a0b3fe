import { splitAddr } from '../../base/address.ts';
import type { JsonObject } from '../../base/json.ts';
import type { DoorTable } from '../../lithos/doors/api.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { nameInSchedule } from '../../verwalter/render/variables.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { type AppsState, appsStateOf } from '../model/state.ts';
import { keptByApp } from './by-app.ts';
import { type LocalInstance, localInstances } from './containers.ts';
import { type AppDoors, doorTable } from './door-table.ts';
import type { Sampler } from './feedback/sampler.ts';
import { type Absence, deadHosts } from './silence/decide.ts';

/** The part of the schedule that concerns this host, together with what gossip knows about the other hosts. */
export class LocalSchedule {
  readonly #peers: Pick<Peers, 'self' | 'members'>;
  readonly #instancesByApp = keptByApp<readonly LocalInstance[]>();
  readonly #doorsByApp = keptByApp<AppDoors>();
  #reachedAt: ReadonlyMap<string, string> = new Map();
  #hash = '';
  /** When the schedule last changed. */
  sinceMs = 0;
  state: AppsState | null = null;
  /** Since when each host has been unable to serve, as gossip and the tests of its doors show. */
  dead: ReadonlyMap<string, number> = new Map();
  locals: readonly LocalInstance[] = [];
  #name = '';

  constructor(peers: Pick<Peers, 'self' | 'members'>) {
    this.#peers = peers;
  }

  /** Returns false if nothing has changed that the doors depend on. */
  follow(
    data: JsonObject,
    hash: string,
    nowMs: number,
    { router }: HostSettings,
    absences: ReadonlyMap<string, Absence>,
  ): boolean {
    const members = this.#peers.members();
    const living = members.filter(({ liveness }) => liveness !== 'dead');
    const dead = deadHosts(members, absences);
    const reachedAt = new Map(
      living.flatMap(({ hostname, addr }) => {
        const ip = splitAddr(addr)?.host;
        return ip === undefined ? [] : [[hostname, ip] as const];
      }),
    );
    const hasMoved = [...reachedAt].some(([name, ip]) => this.#reachedAt.get(name) !== ip);
    if (hash === this.#hash && dead.length + this.dead.size === 0 && !hasMoved) return false;
    if (hash !== this.#hash) [this.#hash, this.sinceMs] = [hash, nowMs];
    this.state = appsStateOf(data);
    // The address of a host whose agent is down stays, because its tunnel still works.
    this.#reachedAt = new Map([...this.#reachedAt, ...reachedAt]);
    this.dead = new Map(dead.map((name) => [name, this.dead.get(name) ?? nowMs]));
    this.#name = nameInSchedule(data, this.#peers.self);
    this.locals = this.state === null ? [] : localInstances(this.state, this.#name, router, this.#instancesByApp);
    return true;
  }

  doorTable(nowMs: number, sampled: ReturnType<Sampler['doors']>): DoorTable | null {
    return (
      this.state && doorTable(this.state, this.#name, this.dead, nowMs, this.#reachedAt, sampled, this.#doorsByApp)
    );
  }
}

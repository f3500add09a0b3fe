// Simulated hosts with pools. Their agents send copies and vote on leases by the product's decisions.

import { appsStateOf, storageOf } from '../../../src/apps/model/state.ts';
import { dueSnapshots } from '../../../src/apps/storage/claims.ts';
import { isPremature } from '../../../src/apps/storage/order-plan.ts';
import {
  approved,
  granted,
  leaseMs,
  leasesOf,
  proposed,
  votersOf,
} from '../../../src/apps/storage/replication/lease.ts';
import type { Order } from '../../../src/apps/storage/replication/orders.ts';
import { awaitedIdentity, cleanupOf, dueOrders, holds } from '../../../src/apps/storage/replication/plan.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import { type Answer, DataCluster, type Defects, Violation } from './cluster.ts';
import type { Machine, Mounted } from './machine.ts';
import { releaseFrom } from './sequence.ts';

const nameOf = (volume: string): string => volume.replace('shop/', '');
const stateOn = ({ schedule }: Machine) => appsStateOf(schedule);

export class PoolCluster extends DataCluster {
  /** Hosts whose agent has ended or is paused. They look lost, and their containers continue. */
  readonly agentless = new Set<Machine>();
  /** The chance that a transfer breaks off after each volume. */
  breaks = 0;
  failovers = 0;
  readonly #order = new Map<JsonObject, number>();
  #leader: Machine;

  constructor(seed: number, defects: Defects = {}) {
    super(seed, defects, { hasPools: true });
    this.#leader = this.machines[0]!;
  }

  async deploy(volumes: readonly string[], more: object = {}, image = this.unique('image')): Promise<Answer> {
    const answer = await this.round(this.upload(releaseFrom({ db: volumes, web: [] }, image, more)));
    await this.pass(12);
    return answer;
  }

  async pass(rounds: number): Promise<void> {
    for (let left = rounds; left > 0; left--) await this.round();
  }

  /** The hosts on which a program with the volume runs. */
  holders(volume = 'data'): Machine[] {
    return this.machines.filter((each) => each.holds(volume) && !each.isSuspended);
  }

  override async round(button?: object): Promise<Answer> {
    this.#elect();
    const answer = await super.round(button);
    this.#order.set(this.schedule, this.#order.size);
    this.#leader.schedule = this.schedule;
    this.failovers += ((this.schedule.changes ?? []) as string[]).filter((text) => text.includes('fails over')).length;
    for (const machine of this.machines.filter((each) => this.#hasAgent(each))) this.#runAgent(machine);
    for (const volume of Object.keys(this.app?.volumes ?? {})) {
      const names = this.holders(volume).map(({ name }) => name);
      if (storageOf(this.app!, volume)?.failover && names.length > 1)
        throw new Violation('never two running holders after an automatic failover', `${volume} on ${names}`);
    }
    return answer;
  }

  override started(machine: Machine, mounted: Mounted): void {
    const ledger = this.ledger(mounted.volume);
    // A move may follow before the recovered generation has run.
    const hasRecovered = [...this.#order.keys(), this.schedule].some((schedule) => {
      const { recovered, generation = 0 } = appsStateOf(schedule)?.apps.shop?.identities?.[mounted.volume] ?? {};
      return recovered && generation > ledger.generation && generation <= mounted.generation;
    });
    if (hasRecovered) ledger.acceptedLoss = mounted.generation;
    super.started(machine, mounted);
  }

  /** A new leader knows only the schedules of the hosts that it reaches. */
  #elect(): void {
    const leader = this.connected[0]!;
    if (leader === this.#leader) return;
    const age = ({ schedule }: Machine): number => this.#order.get(schedule) ?? -1;
    this.#leader = leader;
    this.schedule = this.connected.reduce((a, b) => (age(b) > age(a) ? b : a)).schedule;
    this.story.push(`  ${leader.name} leads`);
  }

  #hasAgent(machine: Machine): boolean {
    return machine.pool !== null && machine.link !== 'off' && !machine.isSuspended && !this.agentless.has(machine);
  }

  #runAgent(machine: Machine): void {
    const [pool, state] = [machine.pool!, stateOn(machine)];
    this.#renew(machine);
    pool.thin();
    if (machine.link !== 'up') return;
    for (const { volume, label } of dueSnapshots(state, machine.id)) {
      const report = pool.reports.get(nameOf(volume));
      if (report?.saved?.label === label) continue;
      pool.reports.set(nameOf(volume), {
        ...report,
        saved: { label, snapshot: pool.take(nameOf(volume), 'release').id },
      });
    }
    for (const order of dueOrders(state, machine.id)) if (!isPremature(state, order)) this.#send(machine, order);
    for (const name of machine.schedule === this.schedule ? Object.keys(this.app?.volumes ?? {}) : []) {
      const { retire, release, discard } = cleanupOf(state, machine.id, `shop/${name}`, pool.kept(name));
      pool.release(name, (owner) => release.includes(owner));
      pool.discard(name, discard);
      if (retire) pool.retire(name, retire.keepAs);
    }
  }

  #send(from: Machine, { target, volumes, move }: Order): void {
    const to = this.connected.find(({ name }) => name === target);
    const isAwaited = ({ volume, generation }: Order['volumes'][number]): boolean => {
      const identity = to && awaitedIdentity(stateOn(to), to.id, volume);
      return identity?.host_id === from.id && identity.generation === generation;
    };
    const names = volumes.map(({ volume }) => nameOf(volume));
    const isRunning = names.some((name) => from.holds(name));
    if (to === undefined || !volumes.every(isAwaited) || (move?.phase === 'stop' && isRunning)) return;
    if (names.some((name) => from.pool!.kept(name).live === null)) return;
    const copies = [];
    for (const name of names) {
      copies.push(to.pool!.receive(name, from.pool!.take(name, 'copy')));
      if (this.random() < this.breaks) return;
    }
    for (const [index, name] of names.entries()) {
      const copy = copies[index]!;
      to.pool!.release(name, (owner) => owner.startsWith('copy '));
      copy.holds = [holds.copy(this.nowMs)];
      const sent = move && { ...move, snapshot: copy.id, used: from.copyOf(name)?.used };
      if (sent) from.pool!.reports.set(name, { ...from.pool!.reports.get(name), sent });
    }
  }

  /** A host that is cut off behaves like a leader that has not noticed it. */
  #renew(machine: Machine): void {
    const leases = leasesOf(stateOn(machine), machine.id);
    const renewals = Object.keys(leases).filter((volume) => (machine.leases.get(leases[volume]!) ?? 0) > this.bootMs);
    const request = { hostId: machine.id, leases, renewals };
    const [leader, reached] = machine.link === 'up' ? [this.#leader, this.connected] : [machine, [machine]];
    const atMs = this.defects.has('votes by the wall clock') ? this.nowMs : this.bootMs;
    const ballotOf = (voter: Machine): readonly string[] =>
      approved(stateOn(voter), this.defects.has('forgets its votes') ? new Map() : voter.votes, request, atMs);
    const vote = (voter: Machine, volumes: readonly string[]): readonly string[] => {
      for (const volume of volumes) voter.votes.set(volume, { lease: request.leases[volume]!, atMs });
      return volumes;
    };
    const own = ballotOf(leader);
    const volumes = proposed(stateOn(leader), request, own);
    const voters = this.defects.has('needs no majority') ? 1 : votersOf(stateOn(leader)).length;
    const settled = granted(
      volumes,
      reached.map((each) => (each === leader ? own : vote(each, ballotOf(each)))),
      voters,
    );
    vote(leader, settled);
    for (const volume of settled) machine.leases.set(request.leases[volume]!, this.bootMs + leaseMs);
  }
}

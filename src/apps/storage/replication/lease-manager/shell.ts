// Asks for this host's leases, votes on those of others, and collects the votes while it leads.
import { errorText } from '../../../../base/error-text.ts';
import { route } from '../../../../http/implement.ts';
import { askPeer } from '../../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../../http/peers/peer-http.ts';
import { json, type Route } from '../../../../http/route.ts';
import type { TreeClient } from '../../../../lithos/tree/client.ts';
import type { Peers } from '../../../../verwalter/ports.ts';
import type { AppsState } from '../../../model/state.ts';
import type { ReplicationClock } from '../clock.ts';
import { replicationContract as contract } from '../contract.ts';
import {
  contested,
  granted,
  type LeaseRequest,
  type Leases,
  leasesOf,
  outlasted,
  proposed,
  votersOf,
} from '../lease.ts';
import {
  type HolderEffect,
  type HolderEvent,
  noLeases,
  remainingMs,
  type stepHolder,
  type stepVoter,
  storedVotes,
  usableLeases,
  type VoterStep,
  type Votes,
} from './step.ts';

export interface LeaseOptions {
  readonly steps: { readonly holder: typeof stepHolder; readonly voter: typeof stepVoter };
  readonly clock: ReplicationClock;
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly state: () => AppsState | null;
  readonly tree: () => Pick<TreeClient, 'extendLeases'>;
  /** Keeps the votes across a restart. Both calls throw if they fail, and a write is durable. */
  readonly votesFile: { read(): string; write(text: string): void };
  readonly onChange: () => void;
}

const voteMs = 2_000;
/** A voter asks within `voteMs`, and the leader before that time begins. */
const questionMs = 1_000;
const maxBytes = 2 ** 20;

export class LeaseManager {
  readonly #options: LeaseOptions;
  #votes: Votes;
  #holder = noLeases;

  readonly routes: readonly Route[] = [
    route(contract, 'POST /v1/peer/lease', async ({ body }) => json(await this.#grant(body))),
    route(contract, 'POST /v1/peer/lease-vote', async ({ body }) => json(await this.#answer(body))),
    route(contract, 'POST /v1/peer/lease-time', ({ body }) => json(this.#remainingMs(body.leases))),
  ];

  constructor(options: LeaseOptions) {
    this.#options = options;
    this.#votes = storedVotes(() => options.votesFile.read(), options.clock.nowMs());
  }

  get problems(): readonly string[] {
    return this.#holder.problems;
  }

  /**
   * Votes for those of these leases that outlast a stored vote for another one. After a boot, this host would otherwise wait for
   * 45 s, and the loss of a further host in that time would stop the programs. It never rejects.
   */
  async #catchUp({ hostId, leases: given }: LeaseRequest): Promise<void> {
    const { peers, clock } = this.#options;
    const request = { hostId, leases: contested(this.#votes, given) };
    if (Object.keys(request.leases).length === 0) return;
    try {
      // A request may have been under way for any time, so this host asks the holder itself.
      const askedAtMs = clock.nowMs();
      const answer = hostId === peers.self.id ? this.#remainingMs(request.leases) : await this.#askRemainingMs(request);
      const ends = Object.entries(answer).map(([volume, ms]) => [volume, askedAtMs + ms] as const);
      const settled = outlasted(this.#votes, new Map(ends));
      if (settled.length > 0) this.#vote(request, settled);
    } catch {
      // The host then waits for the end of its last vote.
    }
  }

  #remainingMs(leases: Leases): Readonly<Record<string, number>> {
    return remainingMs(this.#holder, leases, this.#options.clock.bootMs());
  }

  /** The leases with which a container can start. */
  facts(): Readonly<Record<string, true>> | undefined {
    return usableLeases(this.#holder, this.#options.clock.bootMs());
  }

  /** Returns the time until the next pass, or null if this host needs no lease. Passes must not overlap. */
  async pass(): Promise<number | null> {
    const { peers, state, onChange } = this.#options;
    const before = JSON.stringify(this.facts());
    let effect = this.#handle({ kind: 'pass', leases: leasesOf(state(), peers.self.id) });
    while (effect.kind !== 'rest') effect = this.#handle(await this.#perform(effect));
    if (JSON.stringify(this.facts()) !== before) onChange();
    return effect.ms;
  }

  #handle(event: HolderEvent): HolderEffect {
    const { steps, clock } = this.#options;
    const { state, effect } = steps.holder(this.#holder, event, clock.bootMs());
    this.#holder = state;
    return effect;
  }

  async #perform(effect: Exclude<HolderEffect, { readonly kind: 'rest' }>): Promise<HolderEvent> {
    const { peers, tree } = this.#options;
    try {
      if (effect.kind === 'ask') {
        const { leases, renewals } = effect;
        return { kind: 'granted', volumes: await this.#ask({ hostId: peers.self.id, leases, renewals }) };
      }
      await tree().extendLeases(effect.ends);
      return { kind: 'extended', ends: effect.ends };
    } catch (error) {
      return { kind: 'failed', reason: errorText(error) };
    }
  }

  async #ask(request: LeaseRequest): Promise<readonly string[]> {
    const leadership = this.#options.peers.leadership();
    if (leadership.role === 'none') throw new Error('the cluster has no leader');
    if (leadership.role === 'leader') return this.#grant(request);
    return this.#post(leadership.leaderId, 'POST /v1/peer/lease', request, questionMs + voteMs + 1_000);
  }

  async #post(
    hostId: string,
    name: 'POST /v1/peer/lease' | 'POST /v1/peer/lease-vote',
    body: LeaseRequest,
    timeoutMs: number,
  ): Promise<readonly string[]> {
    const addr = this.#addrOf(hostId);
    return addr === undefined ? [] : askPeer(this.#options.http, contract, name, { addr, body, timeoutMs, maxBytes });
  }

  async #askRemainingMs(body: LeaseRequest): Promise<Readonly<Record<string, number>>> {
    const addr = this.#addrOf(body.hostId);
    if (addr === undefined) return {};
    const request = { addr, body, timeoutMs: questionMs, maxBytes };
    return askPeer(this.#options.http, contract, 'POST /v1/peer/lease-time', request);
  }

  #addrOf(hostId: string): string | undefined {
    return this.#options.peers.members().find(({ id }) => id === hostId)?.addr;
  }

  /** It answers as soon as a majority has voted, so a lost host does not delay it. */
  async #grant(request: LeaseRequest): Promise<readonly string[]> {
    const { peers, state } = this.#options;
    if (peers.leadership().role !== 'leader') return [];
    await this.#catchUpOnRenewals(request);
    const own = this.#consider(request).ballot;
    const volumes = proposed(state(), request, own);
    const voters = volumes.length === 0 ? [] : votersOf(state());
    const ballots: (readonly string[])[] = [];
    const result = (): readonly string[] => granted(volumes, ballots, voters.length);
    await new Promise<unknown>((resolve) => {
      const counted = voters.map(async (id) => {
        ballots.push(id === peers.self.id ? own : await this.#post(id, 'POST /v1/peer/lease-vote', request, voteMs));
        if (result().length === volumes.length) resolve(null);
      });
      void Promise.allSettled(counted).then(resolve);
    });
    // The leader votes last, and only for what it grants. Its schedule may be outdated, and a vote for a former lease would
    // hold back the present one. Its stored vote holds back the next lease, also if other hosts have joined by then.
    const won = result();
    const wonByOthers = won.filter((volume) => !own.includes(volume));
    return this.#vote(limitedTo(request, won), wonByOthers);
  }

  async #answer(request: LeaseRequest): Promise<readonly string[]> {
    await this.#catchUpOnRenewals(request);
    return this.#vote(request);
  }

  #catchUpOnRenewals(request: LeaseRequest): Promise<void> {
    return this.#catchUp(limitedTo(request, request.renewals ?? []));
  }

  /** How this host would vote now. */
  #consider(request: LeaseRequest, settled: readonly string[] = []): VoterStep {
    const { steps, clock, state } = this.#options;
    const event = { schedule: state(), request, settled };
    return steps.voter(this.#votes, event, clock.nowMs());
  }

  #vote(request: LeaseRequest, settled: readonly string[] = []): readonly string[] {
    const { votes, store, ballot } = this.#consider(request, settled);
    if (store !== null) this.#options.votesFile.write(store);
    this.#votes = votes;
    return ballot;
  }
}

function limitedTo({ hostId, leases }: LeaseRequest, volumes: readonly string[]): LeaseRequest {
  return { hostId, leases: Object.fromEntries(Object.entries(leases).filter(([volume]) => volumes.includes(volume))) };
}

// Each host has one vote on an epoch. It releases it, so that the database may stop waiting for the receiver, or it seals
// it, so that the receiver may take over. Either needs a majority, and two majorities share a host, so only one of them
// can happen. The holder collects the releases itself, because the lost receiver may have been the leader.

import { errorText } from '../../../base/error-text.ts';
import { route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import { json, type Route } from '../../../http/route.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { LogFacts } from '../../model/durability.ts';
import type { AppsState } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import type { ReplicationClock } from '../replication/clock.ts';
import { votersOf } from '../replication/lease.ts';
import { identityAt } from '../replication/plan.ts';
import { durabilityContract as contract, type ReleaseRequest } from './contract.ts';
import { durableVolumes } from './plan.ts';
import { type Ballots, releasedOf, sealOf, type stepRelease, type stepSeal, storedBallots } from './vote-step.ts';

export interface VoteOptions {
  readonly steps: { readonly release: typeof stepRelease; readonly seal: typeof stepSeal };
  readonly clock: ReplicationClock;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly state: () => AppsState | null;
  /** Both calls throw if they fail, and a write is durable. */
  readonly releasesFile: { read(): string; write(text: string): void };
  readonly onChange: () => void;
}

const voteMs = 2_000;

export class LogVotes {
  readonly #options: VoteOptions;
  #ballots: Ballots;
  problem: string | undefined;

  readonly route: Route = route(contract, 'POST /v1/peer/log-release', ({ body }) => json(this.#release(body)));

  constructor(options: VoteOptions) {
    this.#options = options;
    this.#ballots = storedBallots(() => options.releasesFile.read(), options.clock.wallMs());
  }

  /** The last epoch of the volume that this host has released. */
  released(id: string): number {
    return releasedOf(this.#ballots, id);
  }

  facts({ id, generation, basis }: VolumeState): Pick<LogFacts, 'released' | 'sealed'> {
    const isSealed = basis !== undefined && sealOf(this.#ballots, id).generation === generation;
    return { released: this.released(id) || undefined, sealed: isSealed ? basis.epoch : undefined };
  }

  /** Whether this host has shut its server of this generation. That must outlast the agent. */
  isFenced({ id, generation }: VolumeState): boolean {
    return this.#ballots[`${id} fenced`] === generation;
  }

  noteFence(identity: VolumeState, isFenced: boolean): void {
    if (this.isFenced(identity) !== isFenced)
      this.#store({ ...this.#ballots, [`${identity.id} fenced`]: isFenced ? identity.generation : 0 });
  }

  /** Votes on the failovers in the schedule. The scheduler counts the votes in the facts. */
  seal(): void {
    const { steps, state } = this.#options;
    try {
      this.#store(durableVolumes(state()).reduce((all, { identity }) => steps.seal(all, identity), this.#ballots));
      this.problem = undefined;
    } catch (error) {
      this.problem = `this host cannot store its vote for the failover of a database: ${errorText(error)}`;
    }
  }

  /** Whether a majority has released the epoch. It answers as soon as that is so. */
  async collect(request: ReleaseRequest): Promise<boolean> {
    const { peers, http, state } = this.#options;
    const voters = votersOf(state());
    const ask = async (id: string): Promise<boolean> => {
      if (id === peers.self.id) return this.#release(request);
      const addr = peers.members().find((member) => member.id === id)?.addr;
      const question = { body: request, timeoutMs: voteMs, maxBytes: 1_024 };
      return addr !== undefined && askPeer(http, contract, 'POST /v1/peer/log-release', { addr, ...question });
    };
    let count = 0;
    await new Promise<unknown>((resolve) => {
      const counted = voters.map(async (id) => {
        if ((await ask(id)) && 2 * ++count > voters.length) resolve(null);
      });
      void Promise.allSettled(counted).then(resolve);
    });
    return 2 * count > voters.length;
  }

  #release(request: ReleaseRequest): boolean {
    const { steps, state } = this.#options;
    const next = steps.release(this.#ballots, identityAt(state(), request.volume), request);
    if (next !== null) this.#store(next);
    return next !== null;
  }

  #store(next: Ballots): void {
    if (next === this.#ballots) return;
    this.#options.releasesFile.write(JSON.stringify(next));
    this.#ballots = next;
    this.#options.onChange();
  }
}

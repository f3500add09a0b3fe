// A database stops waiting for a receiver only after a majority of the hosts has stored that its epoch is released. The
// first lease after a failover needs a majority that has not released it.
// The two share a host, so only one of them can happen. The holder collects these votes itself,
// because the lost receiver may have been the leader.

import { parseJson } from '../../../base/json.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import { json, type Route } from '../../../http/route.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { AppsState } from '../../model/state.ts';
import type { ReplicationClock } from '../replication/clock.ts';
import { anyVolume, votersOf } from '../replication/lease.ts';
import type { LeaseManager } from '../replication/lease-manager/shell.ts';
import { identityAt } from '../replication/plan.ts';
import { durabilityContract as contract, type ReleaseRequest } from './contract.ts';
import { releasedSchema } from './stored.ts';

export type Released = Parsed<typeof releasedSchema>;

export function releasedOf(released: Released, id: string): number {
  return Math.max(released[id] ?? 0, released[anyVolume] ?? 0);
}

/** Null: the host refuses, because it knows of another holder. `votedLease` is the last for which it has voted. */
export function stepRelease(
  before: Released,
  schedule: AppsState | null,
  votedLease: string | undefined,
  { hostId, volume, id, lease, epoch }: ReleaseRequest,
): Released | null {
  const known = identityAt(schedule, volume);
  if (known?.id !== id || known.host_id !== hostId || known.lease !== lease) return null;
  if (lease !== undefined && (votedLease ?? lease) !== lease) return null;
  return releasedOf(before, id) >= epoch ? before : { ...before, [id]: epoch };
}

/** Epochs follow the clock of the leader. This covers any difference to it with which a cluster still works. */
const clockMarginMs = 3_600_000;

/** A host that cannot read its votes may have released any epoch so far. */
export function storedReleases(read: () => string, wallMs: number): Released {
  try {
    return parse(releasedSchema, parseJson(read()));
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? {} : { [anyVolume]: wallMs + clockMarginMs };
  }
}

export interface ReleaseOptions {
  readonly step: typeof stepRelease;
  readonly clock: ReplicationClock;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly state: () => AppsState | null;
  readonly leaseManager: () => Pick<LeaseManager, 'votedLease' | 'catchUp'>;
  /** Both calls throw if they fail, and a write is durable. */
  readonly releasesFile: { read(): string; write(text: string): void };
  readonly onChange: () => void;
}

const voteMs = 2_000;

export class Releases {
  readonly #options: ReleaseOptions;
  #released: Released;

  readonly route: Route = route(contract, 'POST /v1/peer/log-release', async ({ body }) =>
    json(await this.#vote(body)),
  );

  constructor(options: ReleaseOptions) {
    this.#options = options;
    this.#released = storedReleases(() => options.releasesFile.read(), options.clock.wallMs());
  }

  /** What this host has voted for. */
  of(id: string): number {
    return releasedOf(this.#released, id);
  }

  /** Whether a majority has released the epoch. It answers as soon as that is so. */
  async collect(request: ReleaseRequest): Promise<boolean> {
    const { peers, http, state } = this.#options;
    const voters = votersOf(state());
    const ask = async (id: string): Promise<boolean> => {
      if (id === peers.self.id) return this.#vote(request);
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

  async #vote(request: ReleaseRequest): Promise<boolean> {
    const { step, state, leaseManager, releasesFile, onChange } = this.#options;
    const { hostId, volume, lease } = request;
    // Without a leader, no renewal tells a host that has just booted of the present lease.
    if (lease !== undefined) await leaseManager().catchUp({ hostId, leases: { [volume]: lease } });
    const next = step(this.#released, state(), leaseManager().votedLease(volume), request);
    if (next !== null && next !== this.#released) {
      releasesFile.write(JSON.stringify(next));
      this.#released = next;
      onChange();
    }
    return next !== null;
  }
}

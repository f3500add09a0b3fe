// Asks for this host's leases, votes on those of others, and collects the votes while it leads. lease.ts has the rules.
import { readFileSync } from 'node:fs';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import type { TreeClient } from '../../../lithos/tree/client.ts';
import { bootClockMs } from '../../../lithos/tree/leases.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { AppsState } from '../../model/state.ts';
import { approved, granted, type Leases, leaseMs, leasesOf, renewMs, type Vote, votersOf } from './lease.ts';

export interface LeaseOptions {
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'postJson'>;
  readonly state: () => AppsState | null;
  readonly tree: () => Pick<TreeClient, 'extendLeases'>;
  /** Keeps the votes across a restart. */
  readonly file: string;
  readonly onChange: () => void;
}

interface Request {
  readonly hostId: string;
  readonly leases: Leases;
}

const paths = { lease: '/v1/peer/lease', vote: '/v1/peer/lease-vote' } as const;
const voteMs = 2_000;
const retryMs = 500;
const maxBytes = 2 ** 20;

export class LeaseOffice {
  readonly #options: LeaseOptions;
  #votes: ReadonlyMap<string, Vote>;
  /** The ends of this host's leases on the boot clock, by name. */
  #ends = new Map<string, number>();
  problems: readonly string[] = [];

  readonly routes: readonly Route[] = [
    route(paths.lease, 'extends the leases of volumes with failover: auto', (request) => this.#grant(request)),
    route(paths.vote, 'the vote of this host on leases of volumes', async (request) => this.#vote(request)),
  ];

  constructor(options: LeaseOptions) {
    this.#options = options;
    this.#votes = storedVotes(options.file, performance.now());
  }

  /** The leases with which a container can start. */
  facts(): Readonly<Record<string, true>> | undefined {
    const names = [...this.#ends].filter(([, endMs]) => endMs - bootClockMs() > renewMs);
    return names.length === 0 ? undefined : Object.fromEntries(names.map(([name]) => [name, true]));
  }

  /** Returns the time until the next pass, or null if this host needs no lease. */
  async pass(): Promise<number | null> {
    const { peers, state, tree, onChange } = this.#options;
    const leases = leasesOf(state(), peers.self.id);
    const before = JSON.stringify(this.facts());
    this.#ends = new Map(Object.values(leases).map((name) => [name, this.#ends.get(name) ?? 0]));
    const askedAtMs = bootClockMs();
    const leftMs = (): number => Math.min(...this.#ends.values()) - bootClockMs();
    let reason = 'no majority of the hosts has voted for it';
    try {
      const volumes = leftMs() <= leaseMs - renewMs ? await this.#ask({ hostId: peers.self.id, leases }) : [];
      const ends = volumes
        .flatMap((volume) => leases[volume] ?? [])
        .map((name) => [name, askedAtMs + leaseMs] as const);
      if (ends.length > 0) await tree().extendLeases(Object.fromEntries(ends));
      for (const [name, endMs] of ends) this.#ends.set(name, endMs);
    } catch (error) {
      reason = errorText(error);
    }
    this.problems = Object.entries(leases).flatMap(([volume, name]) =>
      (this.#ends.get(name) ?? 0) > bootClockMs()
        ? []
        : `the volume ${volume} has no lease, so its programs do not run: ${reason}`,
    );
    if (JSON.stringify(this.facts()) !== before) onChange();
    return this.#ends.size === 0 ? null : Math.max(retryMs, leftMs() - (leaseMs - renewMs));
  }

  async #ask(request: Request): Promise<readonly string[]> {
    const leadership = this.#options.peers.leadership();
    if (leadership.role === 'none') throw new Error('the cluster has no leader');
    if (leadership.role === 'leader') return this.#grant(request);
    return this.#post(leadership.leaderId, paths.lease, request, voteMs + 1_000);
  }

  async #post(hostId: string, path: string, request: Request, timeoutMs: number): Promise<readonly string[]> {
    const { peers, http } = this.#options;
    const addr = peers.members().find(({ id }) => id === hostId)?.addr;
    const answer = addr === undefined ? null : await http.postJson(addr, path, request, timeoutMs, maxBytes);
    return Array.isArray(answer) ? answer : [];
  }

  /** It answers as soon as a majority has voted, so a lost host does not delay it. */
  async #grant(request: Request): Promise<readonly string[]> {
    const { peers, state } = this.#options;
    const own = peers.leadership().role === 'leader' ? this.#vote(request) : [];
    const voters = own.length === 0 ? [] : votersOf(state());
    const ballots: (readonly string[])[] = [];
    const result = (): readonly string[] => granted(own, ballots, voters.length);
    await new Promise<unknown>((resolve) => {
      const counted = voters.map(async (id) => {
        ballots.push(id === peers.self.id ? own : await this.#post(id, paths.vote, request, voteMs));
        if (result().length === own.length) resolve(null);
      });
      void Promise.allSettled(counted).then(resolve);
    });
    return result();
  }

  #vote(request: Request): readonly string[] {
    const atMs = performance.now();
    const volumes = approved(this.#options.state(), this.#votes, request, atMs);
    const votes = new Map(this.#votes);
    for (const volume of volumes) votes.set(volume, { lease: request.leases[volume] as string, atMs });
    if (volumes.some((volume) => this.#votes.get(volume)?.lease !== request.leases[volume])) {
      const names = Object.fromEntries([...votes].map(([volume, { lease }]) => [volume, lease]));
      replaceFile(this.#options.file, JSON.stringify(names), { durable: true });
    }
    this.#votes = votes;
    return volumes;
  }
}

/** The times are unknown, so each vote counts as given now. */
function storedVotes(file: string, atMs: number): ReadonlyMap<string, Vote> {
  try {
    const names = JSON.parse(readFileSync(file, 'utf8')) as Leases;
    return new Map(Object.entries(names).map(([volume, lease]) => [volume, { lease, atMs }]));
  } catch {
    return new Map();
  }
}

function route(path: string, summary: string, answer: (request: Request) => Promise<readonly string[]>): Route {
  return {
    method: 'POST',
    path,
    access: 'cluster',
    summary,
    async handle({ body }) {
      const { hostId, leases } = isObject(body) ? body : {};
      if (typeof hostId !== 'string' || !isObject(leases)) return problem(400, 'the body is {hostId, leases}');
      return json(await answer({ hostId, leases: leases as Leases }));
    },
  };
}

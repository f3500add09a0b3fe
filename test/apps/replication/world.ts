// What the parts of one simulated cluster share.
import { type Random, seeded } from '../../../src/base/random.ts';
import { calm, type Network, network } from '../../../src/sim/network.ts';
import { type VirtualTime, virtualTime } from '../../../src/sim/virtual-time.ts';

/** They belong together. The second is idle most of the time. */
export const volumes = ['shop/data', 'shop/logs'] as const;

export const logIdentity = { system: '1', timeline: 1, segmentBytes: 2 ** 24 } as const;

export type Invariant =
  | 'each acknowledged commit is on the host that serves'
  | 'a replaced server answers for at most 30 s'
  | 'the loss of a receiver fences no database'
  | 'a strict commit is on two hosts'
  | 'a commit waits at most 15 s for a lost receiver'
  | 'the log becomes synchronous again'
  | 'only the present log is kept'
  | 'leases never overlap'
  | 'a copy has every write before its time'
  | 'a stream that ends is complete'
  | 'a target keeps a complete copy'
  | 'a move loses no write'
  | 'no copy diverges without a reset'
  | 'a holder behind its copy does not start'
  | 'a reset loses no copied write'
  | 'one machine writes a volume'
  | 'copies catch up'
  | 'the time of a copy advances'
  | 'the holder gets its leases'
  | 'holds are released';

export interface Violation {
  readonly invariant: Invariant;
  readonly atMs: number;
  readonly text: string;
}

/** The times of all writes that a folder has, by the clocks of their hosts. */
export interface History {
  readonly writes: number[];
  /** So many came with the snapshot from which it was promoted. */
  readonly inherited: number;
}

export class World {
  readonly time: VirtualTime = virtualTime();
  readonly random: Random;
  readonly net: Network;
  readonly violations: Violation[] = [];
  /** How often each thing has happened. It shows that the runs reach the cases that they are meant to. */
  readonly counts = new Map<string, number>();
  /** By volume and generation. */
  readonly histories = new Map<string, History>();
  /** The writes in each snapshot, by id. */
  readonly contents = new Map<string, readonly number[]>();
  /** By snapshot: the epoch for which a database on its files waits. */
  readonly settings = new Map<string, number | null>();
  /** Snapshots say where their log ends. */
  hasLogs = false;
  /** A generation then has two histories. */
  isReset = false;
  /** A host has returned to the schedule of an earlier generation, whose holder may then send it copies again. */
  isMisled = false;
  #names = 0;

  constructor(seed: number) {
    this.random = seeded(seed);
    this.net = network(calm, seeded(seed ^ 0x5eed));
  }

  between(from: number, below: number): number {
    return from + this.random() * (below - from);
  }

  pick<T>(list: readonly T[]): T {
    return list[Math.floor(this.random() * list.length)] as T;
  }

  unique(prefix: string): string {
    return `${prefix}-${++this.#names}`;
  }

  count(what: string): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
  }

  check(invariant: Invariant, holds: boolean, text: string): void {
    if (!holds) this.violations.push({ invariant, atMs: Math.round(this.time.nowMs()), text });
  }

  /** The time of the first write of this generation that is not among the first `count` of its history. */
  firstMissingMs(volume: string, generation: number | undefined, count: number): number {
    if (this.isReset) return Number.POSITIVE_INFINITY;
    const { writes = [], inherited = 0 } = this.histories.get(`${volume} ${generation}`) ?? {};
    return writes[Math.max(count, inherited)] ?? Number.POSITIVE_INFINITY;
  }
}

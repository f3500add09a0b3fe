// What a holder knows about its transfers. Times are of the monotonic clock, except `upTo` and `atMs`.
import type { SentFacts } from '../../../model/host-facts.ts';
import type { CopyProgress } from '../../model/host-notes.ts';
import type { KeeperList, Snapshot } from '../../model/keeper-api.ts';
import type { Verdict } from '../boot-check.ts';
import type { Part } from '../contract.ts';
import type { Order } from '../orders.ts';

export interface Progress extends CopyProgress {
  readonly snapshot: string | null;
  /** The snapshot of the transfer that has not been completed. It has all writes up to `atMs`, which may be long after it was taken. */
  readonly offered: { readonly snapshot: string | undefined; readonly atMs: number } | null;
  /** `upTo` on the monotonic clock, or else when the copy was ordered. */
  readonly freshAtMs: number;
}

/** The transfers of one order. They run one after the other. */
export interface Lane {
  readonly order: Order;
  /** The id of the attempt that runs. */
  readonly running: number | null;
  /** When the regular interval or the pause after a failure ends. */
  readonly dueAtMs: number;
  /** When the transfers that followed writes are paid for; see pace.ts. */
  readonly paidAtMs: number;
  /** The time of the last pass that it has asked for. Null: a transfer has begun since. */
  readonly wakeAtMs: number | null;
  readonly offeredAtMs: number;
  readonly failingSinceMs: number | null;
  /** The target had no room for the last attempt. */
  readonly wasFull?: true | undefined;
  readonly verdict?: Verdict | undefined;
  readonly passes: number;
  readonly sent: ReadonlyMap<string, SentFacts> | null;
}

export interface SenderState {
  /** By the key of the order. */
  readonly lanes: ReadonlyMap<string, Lane>;
  /** By volume and target. */
  readonly progress: ReadonlyMap<string, ReadonlyMap<string, Progress>>;
  /** The id of the last attempt. */
  readonly attempts: number;
}

export const idleSender: SenderState = { lanes: new Map(), progress: new Map(), attempts: 0 };

/** The last use of each folder, as the tree reports it. Undefined while a container has it. */
export type LastUses = ReadonlyMap<string, number | undefined>;

export interface Attempt {
  readonly id: number;
  readonly order: Order;
  /** What the keeper had at the start. */
  readonly list: KeeperList;
  readonly uses: LastUses;
  readonly startMs: number;
  /** It sends writes of a volume with `isPrompt`. */
  readonly isPrompt: boolean;
}

/** The snapshots of an attempt. */
export interface Batch {
  /** By volume. Those that travel as tar streams are left out. */
  readonly snapshots: ReadonlyMap<string, Snapshot>;
  /** They have all writes up to this time. */
  readonly atMs: number;
  readonly isResumed: boolean;
}

export type SenderEvent =
  | { readonly kind: 'orders'; readonly orders: readonly Order[]; readonly list: KeeperList; readonly uses: LastUses }
  /** A hint of the keeper. Only its next list tells whether they have changed. */
  | { readonly kind: 'written'; readonly volumes: readonly string[] }
  | { readonly kind: 'offered'; readonly attempt: Attempt; readonly batch: Batch }
  | { readonly kind: 'bytes'; readonly attempt: Attempt; readonly count: number }
  /** The target has the batch, and the holds of this volume say so. */
  | { readonly kind: 'stored'; readonly attempt: Attempt; readonly batch: Batch; readonly volume: string }
  | { readonly kind: 'done'; readonly attempt: Attempt; readonly batch: Batch; readonly parts: readonly Part[] }
  /** `isFinal`: no further attempt of this move can succeed. */
  | {
      readonly kind: 'failed';
      readonly attempt: Attempt;
      readonly failure: string;
      readonly isFull?: true;
      readonly isFinal?: true;
      readonly isAhead?: true;
    };

export type SenderEffect =
  | { readonly kind: 'send'; readonly attempt: Attempt }
  | { readonly kind: 'abort'; readonly id: number }
  /** Asks for a pass, unless the lane with this key sends or asks again before. */
  | { readonly kind: 'wake'; readonly key: string; readonly afterMs: number };

const behindMs = 60_000;

/** The hosts whose copy has fallen behind. */
export function behindOf({ progress }: SenderState, volume: string, nowMs: number): readonly string[] {
  return [...(progress.get(volume) ?? [])].flatMap(([target, { freshAtMs }]) =>
    nowMs - freshAtMs > behindMs ? target : [],
  );
}

export function sentOf({ lanes }: SenderState, volume: string): SentFacts | undefined {
  return [...lanes.values()].flatMap(({ sent }) => sent?.get(volume) ?? [])[0];
}

import { describe, expect, it } from 'vitest';
import type { KeeperList, Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import type { Order } from '../../../src/apps/storage/replication/orders.ts';
import { planBatch } from '../../../src/apps/storage/replication/sender/batch.ts';
import {
  type Attempt,
  type Batch,
  idleSender,
  type SenderEvent,
  type SenderState,
  sentOf,
} from '../../../src/apps/storage/replication/sender/state.ts';
import { stepSender } from '../../../src/apps/storage/replication/sender/step.ts';

const identity = { id: 'v', generation: 1 };
const order: Order = {
  key: 'shop web2',
  target: 'web2',
  volumes: ['shop/data', 'shop/logs'].map((volume) => ({ ...identity, volume, isMissing: false })),
};

/** Each volume has one snapshot, which is on its way to web2. The keeper has looked at 9000. */
function listOf(
  volumes: Readonly<Record<string, { readonly atMs: number; readonly changed: boolean; readonly isCopied?: true }>>,
): KeeperList {
  const entries = Object.entries(volumes).map(([name, { atMs, changed, isCopied }]) => {
    const snapshots = [
      { id: name, atMs, volume: identity, holds: ['sending web2', ...(isCopied ? ['parent web2'] : [])] },
    ];
    return [`shop/${name}`, { live: { obstacle: null, last: name, changed, checkedAtMs: 9_000 }, snapshots }];
  });
  return { volumes: Object.fromEntries(entries) } as KeeperList;
}

const step = (state: SenderState, event: SenderEvent, nowMs = 0) => stepSender(state, event, { nowMs, wallMs: nowMs });
const ordersOf = (list: KeeperList): SenderEvent => ({ kind: 'orders', orders: [order], list, uses: new Map() });

function begin(list: KeeperList, atMs: number) {
  const { state, effects } = step(idleSender, ordersOf(list));
  const { attempt } = effects[0] as { readonly attempt: Attempt };
  const snapshots = Object.entries(list.volumes).map(
    ([volume, kept]) => [volume, kept.snapshots[0] as Snapshot] as const,
  );
  const batch: Batch = { snapshots: new Map(snapshots), atMs, isResumed: false };
  return { state, attempt, batch };
}

it('a copy for which the target had no room starts again with new snapshots, and other copies resume', () => {
  const { state, attempt } = begin(listOf({ data: { atMs: 1, changed: true }, logs: { atMs: 1, changed: true } }), 1);
  const next = (more: object) =>
    planBatch(step(state, { kind: 'failed', attempt, failure: '', ...more }).state, attempt, true).kind;
  expect([next({ isFull: true }), next({})]).toEqual(['take', 'resume']);
});

describe('the time of a resumed copy', () => {
  const resumed = (atMs: number) => ({ kind: 'resume', batch: { atMs } });

  it('is not later than the snapshot of a volume that has changed since', () => {
    const list = listOf({ data: { atMs: 5_000, changed: true }, logs: { atMs: 5_300, changed: true } });
    const { state, attempt } = begin(list, 4_900);
    expect(planBatch(state, attempt, true)).toMatchObject(resumed(5_000));
  });

  it('is not set back by the old snapshot of an idle volume', () => {
    const list = listOf({ data: { atMs: 5_000, changed: true }, logs: { atMs: 10, changed: false } });
    const { state, attempt } = begin(list, 4_900);
    expect(planBatch(state, attempt, true)).toMatchObject(resumed(5_000));
  });

  it('is never that of a snapshot in the former copy: new snapshots are taken instead', () => {
    const list = listOf({ data: { atMs: 5_000, changed: true }, logs: { atMs: 10, changed: true, isCopied: true } });
    const { state, attempt, batch } = begin(list, 4_900);
    expect(planBatch(state, attempt, true)).toMatchObject({ kind: 'take' });
    const offered = step(state, { kind: 'offered', attempt, batch }).state;
    expect(planBatch(offered, attempt, true)).toMatchObject(resumed(4_900));
    // The time of a transfer that was completed says nothing about a later one.
    const stored = step(offered, { kind: 'stored', attempt, batch, volume: 'shop/logs' }).state;
    expect(planBatch(stored, attempt, true)).toMatchObject({ kind: 'take' });
  });

  it('stays that of the first attempt if a volume was idle until then', () => {
    const list = listOf({ data: { atMs: 5_000, changed: true }, logs: { atMs: 10, changed: true } });
    const { state, attempt, batch } = begin(list, 4_900);
    const offered = step(state, { kind: 'offered', attempt, batch }).state;
    expect(planBatch(offered, attempt, true)).toMatchObject(resumed(4_900));
  });
});

it('a failed attempt is repeated even if the copy is current, so that its holds and its problem do not stay', () => {
  const list = listOf({ data: { atMs: 10, changed: false }, logs: { atMs: 10, changed: false } });
  const { state, attempt, batch } = begin(list, 20);
  const events: SenderEvent[] = [
    ...order.volumes.map(({ volume }) => ({ kind: 'stored', attempt, batch, volume }) as const),
    { kind: 'failed', attempt, failure: 'no space left on device' },
  ];
  const failed = events.reduce((before, event) => step(before, event).state, state);
  expect(step(failed, ordersOf(list), 5_000).effects).toMatchObject([{ kind: 'send' }]);
});

it('a move fails at once if the target has damaged its copy again, however long the transfer took', () => {
  const list = listOf({ data: { atMs: 10, changed: true }, logs: { atMs: 10, changed: true } });
  const move = { ...order, move: { token: 'm1', phase: 'copy' } } as const;
  const { state, effects } = step(idleSender, { kind: 'orders', orders: [move], list, uses: new Map() });
  const { attempt } = effects[0] as { readonly attempt: Attempt };
  const failureAfter = (more: object) =>
    sentOf(step(state, { kind: 'failed', attempt, failure: 'damaged', ...more }, 60_000).state, 'shop/data')?.failure;
  expect([failureAfter({ isFinal: true }), failureAfter({})]).toEqual(['damaged', undefined]);
});

import { describe, expect, it } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { KeeperList, KeptVolume, Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { newErrors, unexplainedOf } from '../../../src/apps/storage/pool/scrub-plan.ts';
import { emptyInbox, parentOf } from '../../../src/apps/storage/replication/inbox/step.ts';
import { cleanupOf, dueOrders } from '../../../src/apps/storage/replication/plan.ts';
import { planBatch, withDamage } from '../../../src/apps/storage/replication/sender/batch.ts';
import { type Attempt, idleSender } from '../../../src/apps/storage/replication/sender/state.ts';

const volume = 'shop/data';
const damaged = [{ path: 'rows', offset: 0 }];
const common = { kind: 'subvolume', volume: { id: 'v', generation: 1 }, marks: [], holds: [], receivedAtMs: 1 };
const snapshot = (atMs: number, more: Partial<Snapshot> = {}) =>
  ({ ...common, id: `s${atMs}`, atMs, ...more }) as Snapshot;
const kept = (...snapshots: readonly Snapshot[]): KeptVolume => ({ live: null, limitBytes: null, snapshots });

function stateWith(more: object = {}): AppsState {
  const data = { id: 'v', generation: 1, host: 'web1', host_id: 'web1', copies: { web2: 'current' }, ...more };
  const shop = { name: 'shop', volumes: { data: 'web1' }, identities: { data }, specs: {}, updates: [] };
  return { hosts: { web1: { id: 'web1' }, web2: { id: 'web2' } }, apps: { shop } } as unknown as AppsState;
}

describe('the receiver', () => {
  const part = { volume, meta: snapshot(3), parents: ['s2', 's1'] };

  it.each([
    ['the copy', undefined, snapshot(2, { damaged, holds: ['copy 2'] })],
    ['the offered snapshot', undefined, snapshot(3, { damaged })],
    ['another snapshot', 's1', snapshot(2, { damaged })],
  ])('with damage in %s asks for the parent %s', (_, parent, hit) => {
    expect(parentOf(emptyInbox, part, { [volume]: kept(snapshot(1), hit) })).toBe(parent);
  });

  it('deletes damaged snapshots only when a sound one has replaced them', () => {
    const discarded = (...all: readonly Snapshot[]) => cleanupOf(stateWith(), 'web2', volume, kept(...all)).discard;
    expect(discarded(snapshot(1), snapshot(2, { damaged }))).toEqual([]);
    expect(discarded(snapshot(1), snapshot(2, { damaged }), snapshot(3))).toEqual(['s2']);
    expect(discarded(snapshot(2, { damaged }), snapshot(3, { volume: { id: 'v', generation: 2 } }))).toEqual([]);
  });
});

describe('the holder', () => {
  it('asks the target of a move to read its copy, in a hurry if it shuts down', () => {
    const moving = { token: 't', from: 'web1', to: 'web2', phase: 'copy', hurried: true };
    expect(dueOrders(stateWith(), 'web1')[0]?.check).toBeUndefined();
    expect(dueOrders(stateWith({ moving }), 'web1')[0]?.check).toEqual({ token: 't', isHurried: true });
  });

  it('names its damaged file, and does not resume that snapshot forever', () => {
    const own = { ...kept(snapshot(1, { damaged, holds: ['sending web2'] })), live: { last: 's1', obstacle: null } };
    const list = { volumes: { [volume]: own } } as unknown as KeeperList;
    const attempt = { order: dueOrders(stateWith(), 'web1')[0], list } as Attempt;
    expect(planBatch(idleSender, attempt, true).kind).toBe('take');
    expect(withDamage(attempt, 'aborted')).toContain('the live volume shop/data is damaged: the file "rows"');
  });
});

it('errors count anew after a reset, and a damaged file explains no failed write', () => {
  const errors = newErrors({ read: 2, corruption: 9, write: 0 }, { read: 2, corruption: 1, write: 3 });
  expect([errors, unexplainedOf(errors, true)]).toEqual([{ corruption: 1, write: 3 }, { write: 3 }]);
});

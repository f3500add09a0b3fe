import { expect, it, onTestFinished, vi } from 'vitest';
import { formerCopies } from '../../src/apps/storage/former-copies.ts';
import { hasUnrecordedCopy } from '../../src/formats/former-copies.ts';

it.each([
  [{}, 1, 'import', true],
  [{ copied: { sources: {} } }, 1, 'import', false],
  [{}, 1, 'release', false],
  [{}, 2, 'import', false],
])(
  'a stage with %j, generation %i and a first snapshot for %s lacks a record: %j',
  (more, generation, reason, lacks) => {
    const stage = { name: 'shop_qa', identities: { rows: { generation } }, ...more };
    expect(hasUnrecordedCopy(stage, { 'shop_qa/rows': { snapshots: [{ reason }] } })).toBe(lacks);
  },
);

it('only a stage is announced, and again after a refusal until it has its record', () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const identities = { rows: { generation: 1 } };
  const apps = { shop: { name: 'shop', identities }, shop_qa: { name: 'shop_qa', identities } };
  const imported = { snapshots: [{ reason: 'import' }] };
  const announceCopy = vi.fn(() => Promise.reject(new Error('the hosts differ in version')));
  const follow = formerCopies({ state: () => ({ apps }) as never, announceCopy });
  const callsAfter = (ms: number): number => {
    vi.advanceTimersByTime(ms);
    follow({ volumes: { 'shop/rows': imported, 'shop_qa/rows': imported } } as never);
    return announceCopy.mock.calls.length;
  };
  expect([0, 1_000, 30_000].map(callsAfter)).toEqual([1, 1, 2]);
  expect(announceCopy).toHaveBeenLastCalledWith('shop_qa', 'shop');
  Object.assign(apps.shop_qa, { copied: { sources: {} } });
  expect(callsAfter(30_000)).toBe(2);
});

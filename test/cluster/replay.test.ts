import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createReplayGuard } from '../../src/cluster/replay.ts';

test('each number is accepted once, in any order', async () => {
  const order = fc.uniqueArray(fc.integer({ min: 1, max: 200 }), { minLength: 1, maxLength: 200 });
  await fc.assert(
    fc.property(order, (counters) => {
      const guard = createReplayGuard();
      for (const counter of counters) expect(guard.check('a', 1, counter, 0)).toBe('new');
      for (const counter of counters) expect(guard.check('a', 1, counter, 0)).toBe('replayed');
    }),
  );
});

test('no number is ever accepted twice, however large the gaps are', async () => {
  const counters = fc.array(fc.oneof(fc.integer({ min: 1, max: 600 }), fc.maxSafeNat()), { maxLength: 300 });
  await fc.assert(
    fc.property(counters, (list) => {
      const guard = createReplayGuard();
      const taken = new Set<number>();
      for (const counter of list) {
        if (guard.check('a', 1, counter, 0) !== 'new') continue;
        expect(taken.has(counter)).toBe(false);
        taken.add(counter);
      }
    }),
  );
});

test('a number that is too old counts as repeated', () => {
  const guard = createReplayGuard();
  guard.check('a', 1, 1_000, 0);
  expect(guard.check('a', 1, 745, 0)).toBe('new');
  expect(guard.check('a', 1, 744, 0)).toBe('replayed');
});

test('senders are counted separately', () => {
  const guard = createReplayGuard();
  expect(guard.check('a', 1, 1, 0)).toBe('new');
  expect(guard.check('b', 1, 1, 0)).toBe('new');
});

test('a later life starts again, and an earlier one is refused', () => {
  const guard = createReplayGuard();
  guard.check('a', 10, 500, 0);
  expect(guard.check('a', 11, 1, 0)).toBe('new');
  expect(guard.check('a', 10, 501, 0)).toBe('earlier-life');
});

test('a node whose clock was set back is accepted again when its former life was silent for ten minutes', () => {
  const guard = createReplayGuard();
  guard.check('a', 10, 500, 0);
  expect(guard.check('a', 9, 1, 599_999)).toBe('earlier-life');
  expect(guard.check('a', 9, 1, 600_000)).toBe('new');
});

test('senders that were silent longest are removed first, and memory use stays limited', () => {
  const guard = createReplayGuard();
  guard.check('quiet', 1, 1, 0);
  guard.check('busy', 1, 1, 0);
  for (let index = 0; index < 9_999; index += 1) {
    guard.check(`node${index}`, 1, 1, 0);
    if (index === 5_000) guard.check('busy', 1, 2, 0);
  }
  expect(guard.check('busy', 1, 2, 0)).toBe('replayed');
  expect(guard.check('quiet', 1, 1, 0)).toBe('new');
});

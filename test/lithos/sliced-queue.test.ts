import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { slicedQueue } from '../../src/lithos/tree/sliced-queue.ts';

it('lets the event loop run between slices of slow tasks', async () => {
  let done = '';
  const enqueue = slicedQueue(2, () => done.length);
  for (const name of 'abcde') {
    enqueue(() => {
      done += name;
    });
  }
  for (const expected of ['ab', 'abcd', 'abcde']) {
    expect(done).toBe(expected);
    await nextTurn();
  }
});

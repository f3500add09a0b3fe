import { setTimeout as sleep } from 'node:timers/promises';
import { isThorough } from '../../support/thorough.ts';

/** Repeats `write` until `work` has ended. */
export function whileWriting<T>(write: () => Promise<unknown>, work: () => Promise<T>): Promise<T> {
  let isDone = false;
  const writer = (async () => {
    for (; !isDone; await sleep(isThorough ? 100 : 250)) await write();
  })();
  return work().finally(() => {
    isDone = true;
    return writer;
  });
}

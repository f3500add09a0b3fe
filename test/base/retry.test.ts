import { expect, it } from 'vitest';
import { type RetryPolicy, retry } from '../../src/base/retry.ts';

/** The times of the attempts of a task that succeeds at its sixth. */
async function attemptsUnder(policy: RetryPolicy) {
  const times: number[] = [];
  let now = 0;
  const clock = {
    nowMs: () => now,
    async sleep(ms: number) {
      now += ms;
    },
  };
  const task = (failures: number) => {
    times.push(now);
    if (failures < 5) throw new Error(`failure ${failures + 1}`);
    return 'done';
  };
  return { result: await retry(task, { ...policy, clock }).catch((error: Error) => error.message), times };
}

it.each<[RetryPolicy, string, number[]]>([
  [{ pause: { firstMs: 10, maxMs: 40 } }, 'done', [0, 10, 30, 70, 110, 150]],
  [{ pause: 10, attempts: 2 }, 'failure 2', [0, 10]],
  [{ pause: 10, withinMs: 25 }, 'failure 4', [0, 10, 20, 30]],
  [{ pause: (_, failures) => failures, when: (error) => `${error}` < 'Error: failure 3' }, 'failure 3', [0, 1, 3]],
])('ends at the first success or limit: %j', async (policy, result, times) => {
  expect(await attemptsUnder(policy)).toEqual({ result, times });
});

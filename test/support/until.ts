import { setTimeout as sleep } from 'node:timers/promises';

/** Far more than an idle machine needs, because other tests may use its processors. */
const limitMs = 60_000;

/** Waits until the condition holds. `tell` gives what the error should show besides the condition. */
export async function until(holds: () => boolean | Promise<boolean>, tell: () => unknown = () => ''): Promise<void> {
  for (const end = performance.now() + limitMs; !(await holds()); await sleep(5)) {
    if (performance.now() < end) continue;
    const known = tell();
    throw new Error(
      `not within ${limitMs / 1000} s: ${holds}\n${typeof known === 'string' ? known : JSON.stringify(known)}`,
    );
  }
}

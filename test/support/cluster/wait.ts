import { setTimeout as sleep } from 'node:timers/promises';

const limitMs = 120_000;

/** Returns the first truthy result of `look`. An error counts as a reason to try again. */
export async function waitFor<T>(
  what: string,
  look: () => Promise<T | null | undefined | false>,
  pauseMs = 100,
): Promise<T> {
  let cause: unknown;
  for (const endMs = performance.now() + limitMs; performance.now() < endMs; await sleep(pauseMs)) {
    try {
      const found = await look();
      if (found) return found;
    } catch (error) {
      cause = error;
    }
  }
  throw new Error(`waited ${limitMs / 1000} s for ${what}${cause === undefined ? '' : `: ${cause}`}`);
}

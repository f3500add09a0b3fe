import type { WaitClock } from './clock.ts';

const pollMs = 250;

/** Returns the first value that is final, or the last one within the time. */
export async function poll<T>(
  clock: WaitClock,
  withinMs: number,
  look: () => Promise<T>,
  isFinal: (value: T) => boolean,
  pauseMs = pollMs,
): Promise<T> {
  const endMs = clock.nowMs() + withinMs;
  for (;;) {
    const value = await look();
    if (isFinal(value) || clock.nowMs() >= endMs) return value;
    await clock.sleep(pauseMs);
  }
}

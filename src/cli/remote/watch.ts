import { setTimeout as sleep } from 'node:timers/promises';
import type { WaitClock } from '../../client/clock.ts';
import { AgentUnreachable } from '../../client/exits.ts';

const watchMs = 2_000;
const pollMs = 250;
const clearScreen = '\x1b[H\x1b[2J';

/** Prints the text again and again until the user presses Ctrl-C. */
export async function watch(text: () => Promise<string>, json: boolean): Promise<never> {
  const before = json || !process.stdout.isTTY ? '' : clearScreen;
  for (;;) {
    try {
      process.stdout.write(before + (await text()));
    } catch (error) {
      // It may be restarting.
      if (!(error instanceof AgentUnreachable)) throw error;
      process.stdout.write(`${json ? JSON.stringify({ error: error.message }) : before + error.message}\n`);
    }
    await sleep(watchMs);
  }
}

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

import { setTimeout as sleep } from 'node:timers/promises';
import type { WaitClock } from '../../client/clock.ts';
import { AgentUnreachable } from '../../client/exits.ts';
import { writeRaw } from '../../terminal/guard.ts';

const watchMs = 2_000;
const pollMs = 250;
const clearScreen = '\x1b[H\x1b[2J';

/** Prints the text again and again until the user presses Ctrl-C. */
export async function watch(text: () => Promise<string>, json: boolean): Promise<never> {
  const show = (page: string): void => {
    if (!json && process.stdout.isTTY) writeRaw(process.stdout, clearScreen);
    process.stdout.write(page);
  };
  for (;;) {
    try {
      show(await text());
    } catch (error) {
      // It may be restarting.
      if (!(error instanceof AgentUnreachable)) throw error;
      show(`${json ? JSON.stringify({ error: error.message }) : error.message}\n`);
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

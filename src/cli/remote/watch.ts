import { setTimeout as sleep } from 'node:timers/promises';
import { AgentUnreachable } from '../../client/exits.ts';
import { writeRaw } from '../../terminal/guard.ts';

const watchMs = 2_000;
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

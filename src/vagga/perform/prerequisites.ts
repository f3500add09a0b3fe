import { exitCodes } from '../base/exit-codes.ts';
import { findCommand } from '../command-line/find-command.ts';
import type { Perform, Performance } from './performance.ts';

/** Runs the prerequisites that have not run yet. Stops at the first failure and returns its exit code. */
export async function performBefore(
  performance: Performance,
  perform: Perform,
  words: readonly string[],
): Promise<number> {
  if (!performance.options.prerequisites) return exitCodes.ok;
  for (const word of words) {
    if (performance.done.has(findCommand(performance.place.project, word)?.name ?? word)) continue;
    const code = await perform(performance, word, []);
    if (code !== exitCodes.ok) return code;
  }
  return exitCodes.ok;
}

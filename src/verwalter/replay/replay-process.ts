import { openRecordings, roundsOf } from '../recording/recordings.ts';
import { runScheduler, type SchedulerLimits } from '../scheduler/engine.ts';
import type { Library } from '../scheduler/library.ts';
import { type ReplayedRound, type ReplaySettings, replayer } from './replay-rounds.ts';

// Entry point of a replay process. It reads the rounds itself, so that inputs are not copied between processes.

export interface ReplayTask {
  readonly paths: readonly string[];
  readonly settings: ReplaySettings;
  readonly library: Library;
  readonly limits: SchedulerLimits;
  /** Inclusive range of round timestamps. */
  readonly fromMs: number;
  readonly toMs: number;
  /** Rounds up to and including this id are already done. */
  readonly afterId: number;
}

export type ReplayNews =
  | { readonly kind: 'round'; readonly round: ReplayedRound }
  | { readonly kind: 'done'; readonly problem: string | null };

process.on('disconnect', () => process.exit());
process.on('message', async (task: ReplayTask) => {
  const tell = (news: ReplayNews): void => void process.send?.(news);
  const replay = replayer(task.settings, (request) => runScheduler({ ...request, library: task.library }, task.limits));
  try {
    const wanted = isWanted(task);
    for await (const round of roundsOf(openRecordings(task.paths), wanted))
      tell({ kind: 'round', round: await replay(round) });
    tell({ kind: 'done', problem: null });
  } catch (error) {
    tell({ kind: 'done', problem: (error as Error).message });
  }
});

function isWanted({ fromMs, toMs, afterId }: ReplayTask) {
  return ({ id, timestamp }: { readonly id: number; readonly timestamp: number }): boolean =>
    timestamp >= fromMs && timestamp <= toMs && id > afterId;
}

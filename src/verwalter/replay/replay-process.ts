import { parse } from '../../base/schema.ts';
import { openRecordings, roundsOf } from '../recording/recordings.ts';
import { runScheduler } from '../scheduler/engine.ts';
import { type ReplayNews, type ReplayTask, taskSchema } from './messages.ts';
import { replayer } from './replay-rounds.ts';

// Entry point of a replay process. It reads the rounds itself, so that inputs are not copied between processes.

process.on('disconnect', () => process.exit());
process.on('message', async (message) => {
  const tell = (news: ReplayNews): void => void process.send?.(news);
  try {
    const task = parse(taskSchema, message);
    const replay = replayer(task.settings, (request) =>
      runScheduler({ ...request, library: task.library }, task.limits),
    );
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

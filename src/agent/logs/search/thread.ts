import { Worker } from 'node:worker_threads';
import pLimit from 'p-limit';
import { threadProgram } from '../../../native/thread-program.ts';
import type { Found } from '../messages.ts';
import type { SearchJob } from './scan.ts';

export type Searcher = (job: Omit<SearchJob, 'limitMs'>) => Promise<Found>;

/** Of the search itself. */
const limitMs = 10_000;
/** Includes the wait for a turn and the start of the thread. */
export const searchTimeoutMs = 20_000;
const max = { running: 2, waiting: 16 } as const;

/** Runs each search in a new thread, so that a host that nobody searches pays nothing. */
export function threadSearcher(url = new URL('./log-search-worker.cjs', import.meta.url)): Searcher {
  const program = threadProgram(url);
  const inTurn = pLimit(max.running);
  return async (job) => {
    const endMs = performance.now() + searchTimeoutMs;
    const busy = new Error('the host is busy with other searches; try again');
    if (inTurn.pendingCount >= max.waiting) throw busy;
    return inTurn(() => {
      const leftMs = Math.floor(endMs - performance.now());
      if (leftMs < limitMs / 2) throw busy;
      return inThread(program, { ...job, limitMs: Math.min(limitMs, Math.floor(leftMs * 0.7)) }, leftMs);
    });
  };
}

function inThread(program: string, workerData: SearchJob, timeoutMs: number): Promise<Found> {
  const resourceLimits = { maxYoungGenerationSizeMb: 8, maxOldGenerationSizeMb: 128 };
  const worker = new Worker(program, { eval: true, workerData, resourceLimits });
  let timer: NodeJS.Timeout | undefined;
  worker.unref();
  return new Promise<Found>((resolve, reject) => {
    timer = setTimeout(() => reject(new Error('the search has not ended in time')), timeoutMs);
    worker.once('message', resolve).on('error', reject);
  }).finally(() => {
    clearTimeout(timer);
    void worker.terminate();
  });
}

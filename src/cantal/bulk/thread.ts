import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import pLimit from 'p-limit';
import type { ScannerHandle } from '../../native/export.ts';
import type { BulkJobs } from './jobs.ts';

export interface JobMessage {
  readonly name: keyof BulkJobs;
  readonly argument: unknown;
}

export interface BulkData {
  readonly scanner: ScannerHandle;
  /** The folder of the long history. */
  readonly archive?: string | undefined;
}

export interface BulkThreadOptions extends BulkData {
  /** The bundled worker.ts as returned by threadProgram(). */
  readonly program: string;
  /** A job that takes longer fails. */
  readonly limitMs: number;
}

export interface BulkThread extends BulkJobs {
  stop(): Promise<void>;
}

/** Enough for a million series. Beyond it the job fails, but not the agent. */
const maxHeapMb = 1_024;
/** A thread that was needed only for a replay returns its memory after this time. */
const idleMs = 150_000;

/** Runs one job at a time on a thread that starts with the first job, and again after a failure. */
export function bulkThread({ program, limitMs, ...data }: BulkThreadOptions): BulkThread {
  const inTurn = pLimit(1);
  let worker: Worker | null = null;
  let running: AbortController | null = null;
  let idle: NodeJS.Timeout | undefined;
  let stopped = false;

  const start = (): Worker => {
    const resourceLimits = { maxOldGenerationSizeMb: maxHeapMb, maxYoungGenerationSizeMb: 16 };
    // The running job reports the error. Without a listener, a late one would end the process.
    return new Worker(program, { eval: true, workerData: data, resourceLimits }).on('error', () => {});
  };
  const end = async (): Promise<void> => {
    const old = worker;
    worker = null;
    await old?.terminate();
  };
  const run = async <Result>(message: JobMessage): Promise<Result> => {
    if (stopped) throw new Error('the agent stops');
    clearTimeout(idle);
    const job = new AbortController();
    running = job;
    const timer = setTimeout(() => job.abort(new Error(`not finished within ${limitMs / 1000} s`)), limitMs);
    try {
      worker ??= start();
      worker.postMessage(message);
      return (await once(worker, 'message', { signal: job.signal }))[0] as Result;
    } catch (error) {
      await end();
      throw job.signal.reason ?? error;
    } finally {
      clearTimeout(timer);
      idle = setTimeout(end, idleMs).unref();
    }
  };

  return {
    carbonLines: (argument) => inTurn(() => run({ name: 'carbonLines', argument })),
    pushPart: (argument) => inTurn(() => run({ name: 'pushPart', argument })),
    evaluate: (argument) => inTurn(() => run({ name: 'evaluate', argument })),
    stop() {
      stopped = true;
      running?.abort(new Error('the agent stops'));
      return end();
    },
  };
}

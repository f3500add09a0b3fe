import { Worker } from 'node:worker_threads';
import type { Progress } from './api.ts';
import type { LogFolders } from './reading/backlog.ts';
import type { StoredDrain } from './records.ts';

export interface DrainsJob {
  readonly drains: readonly StoredDrain[];
  readonly folders: LogFolders;
  /** Has a file for each drain. */
  readonly positions: string;
  readonly keyFile: string;
  readonly hostname: string;
}

export type Report = { readonly name: string; readonly progress: Progress } | { readonly warning: string };

/** A drain that is removed or changed must get no further batch. One that is on its way may still arrive. */
export type Stop = 'at-once' | 'after-last-lines';

export interface DrainsThread {
  /** Why it has ended by itself. */
  failure(): string | null;
  /** Resolves when the positions are stored. */
  stop(when: Stop): Promise<void>;
}

/** A hanging disk must not block the stop of the agent. */
const longestStopMs = 5_000;

export function startThread(program: string, workerData: DrainsJob, onReport: (report: Report) => void): DrainsThread {
  const resourceLimits = { maxYoungGenerationSizeMb: 8, maxOldGenerationSizeMb: 128 };
  const worker = new Worker(program, { eval: true, workerData, resourceLimits });
  let failure: string | null = null;
  const ended = new Promise((resolve) => worker.once('exit', resolve));
  worker.on('message', onReport).on('error', (error) => {
    failure = `its thread has failed: ${error.message}`;
  });
  return {
    failure: () => failure,
    async stop(when) {
      let timer: NodeJS.Timeout | undefined;
      worker.postMessage(when);
      await Promise.race([ended, new Promise((resolve) => (timer = setTimeout(resolve, longestStopMs)))]);
      clearTimeout(timer);
      void worker.terminate();
    },
  };
}

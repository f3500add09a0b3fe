import { parentPort, workerData } from 'node:worker_threads';
import { runScheduler, type SchedulerLimits, type SchedulerRequest, type SchedulerRun } from './engine.ts';
import { useLua } from './lua-vm.ts';

// The program of the thread that runs Lua, so that a scheduler cannot block the agent's event loop.

export interface WorkerParts {
  /** readLua() of the thread that starts this one. */
  readonly lua: Uint8Array<ArrayBuffer>;
}

export interface WorkerQuestion {
  readonly id: number;
  readonly request: SchedulerRequest;
  readonly limits: SchedulerLimits;
}

export interface WorkerAnswer {
  readonly id: number;
  readonly run: SchedulerRun;
}

useLua((workerData as WorkerParts).lua);
parentPort?.on('message', async ({ id, request, limits }: WorkerQuestion) => {
  const run = await runScheduler(request, limits);
  parentPort?.postMessage({ id, run } satisfies WorkerAnswer);
});

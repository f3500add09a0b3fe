import { parentPort, workerData } from 'node:worker_threads';
import { runScheduler, type SchedulerLimits, type SchedulerRequest, type SchedulerRun } from './engine.ts';
import { useLua } from './lua-vm.ts';
import { applyChange, type InputChange } from './repeated-input.ts';

// The program of the thread that runs Lua, so that a scheduler cannot block the agent's event loop.

export interface WorkerParts {
  /** readLua() of the thread that starts this one. */
  readonly lua: Uint8Array<ArrayBuffer>;
}

export interface WorkerQuestion {
  readonly id: number;
  readonly request: Omit<SchedulerRequest, 'input'>;
  readonly input: InputChange;
  readonly limits: SchedulerLimits;
}

export interface WorkerAnswer {
  readonly id: number;
  readonly run: SchedulerRun;
}

useLua((workerData as WorkerParts).lua);
let lastInput: unknown;
parentPort?.on('message', async ({ id, request, input, limits }: WorkerQuestion) => {
  lastInput = applyChange(lastInput, input);
  const run = await runScheduler({ ...request, input: lastInput }, limits);
  parentPort?.postMessage({ id, run } satisfies WorkerAnswer);
});

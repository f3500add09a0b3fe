import { parentPort, workerData } from 'node:worker_threads';
import { runScheduler, type SchedulerLimits, type SchedulerRequest, type SchedulerRun } from './engine.ts';
import type { Library } from './library.ts';
import { useLua } from './lua-vm.ts';
import { applyChange, type InputChange } from './repeated-input.ts';

// The program of the thread that runs Lua, so that a scheduler cannot block the agent's event loop.

export interface WorkerParts {
  /** readLua() of the thread that starts this one. */
  readonly lua: Uint8Array<ArrayBuffer>;
  readonly library: Library | undefined;
}

export interface WorkerQuestion {
  readonly id: number;
  readonly request: Omit<SchedulerRequest, 'input' | 'library'>;
  readonly input: InputChange;
  readonly limits: SchedulerLimits;
}

export interface WorkerAnswer {
  readonly id: number;
  readonly run: SchedulerRun;
}

const { lua, library } = workerData as WorkerParts;
useLua(lua);
let lastInput: unknown;
parentPort?.on('message', async ({ id, request, input, limits }: WorkerQuestion) => {
  lastInput = applyChange(lastInput, input);
  const run = await runScheduler({ ...request, library, input: lastInput }, limits);
  parentPort?.postMessage({ id, run } satisfies WorkerAnswer);
});

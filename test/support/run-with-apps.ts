import { appsLibrary } from '../../src/apps/policy/library.ts';
import {
  defaultLimits,
  runScheduler,
  type SchedulerRequest,
  type SchedulerRun,
} from '../../src/verwalter/scheduler/engine.ts';

/** Runs a scheduler with the modules that the agent gives it. The usual time limit would assert the machine's speed. */
export function runWithApps(request: SchedulerRequest): Promise<SchedulerRun> {
  return runScheduler({ ...request, library: appsLibrary }, { ...defaultLimits, timeLimitMs: 60_000 });
}

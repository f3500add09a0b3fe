import { appsLibrary } from '../../src/apps/policy/library.ts';
import { runScheduler, type SchedulerRequest, type SchedulerRun } from '../../src/verwalter/scheduler/engine.ts';

/** Runs a scheduler with the modules that the agent gives it. */
export function runWithApps(request: SchedulerRequest): Promise<SchedulerRun> {
  return runScheduler({ ...request, library: appsLibrary });
}

import { makeRoot } from './finish.ts';
import { hostFiles } from './host-files.ts';
import { type BuildJob, type BuildState, initialState } from './job.ts';

/** Builds a root, either in one folder or in layers. */
export interface Stage {
  /** The number of leading steps that are cached and need not run. */
  readonly done: number;
  /** The state after those steps. */
  readonly state: BuildState;
  /** `run` executes the step in the root of the job that it receives. */
  step(index: number, state: BuildState, run: (job: BuildJob) => Promise<BuildState>): Promise<BuildState>;
  /** Finishes the build. `run` applies the final actions to the job's root. */
  finish(state: BuildState, run: () => Promise<void>): Promise<void>;
  close(): void;
}

/** Each step changes the root itself. */
export function plainStage(job: BuildJob): Stage {
  makeRoot(job.root);
  hostFiles(job.root, job.container);
  return {
    done: 0,
    state: initialState,
    step: (_, __, run) => run(job),
    finish: (_, run) => run(),
    close() {},
  };
}

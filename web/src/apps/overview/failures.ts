import type { AppView, InstanceView } from '../../../../src/apps/model/api.ts';
import { processOf } from '../../../../src/apps/model/failed-run.ts';
import { isFailure } from '../../../../src/apps/model/job-state.ts';
import { hasFailed, runName } from '../../../../src/apps/model/job-view.ts';
import { sandboxOf } from '../../../../src/apps/model/names.ts';
import { failedVerdict } from '../../../../src/apps/model/progress.ts';
import { type Cause, isProgramEnd } from '../../../../src/base/codes.ts';

/** Something that has failed, and the container whose output may explain it. */
export interface Failure {
  readonly title: string;
  readonly text: string;
  /** Otherwise the app still works. */
  readonly isBroken: boolean;
  /** Its output can no longer change. */
  readonly hasEnded: boolean;
  /** The process, the job or `prepare`. */
  readonly name: string;
  /** Absent if it is no longer kept. */
  readonly release?: number | undefined;
  readonly cause?: Cause | undefined;
  readonly container?: string | undefined;
  readonly host?: string | undefined;
}

/** What is broken now comes first. */
export function failuresOf(app: AppView): readonly Failure[] {
  return [...ofProcesses(app), ...ofUpdate(app), ...ofJobs(app)].map((failure) => ({
    ...failure,
    release: app.releases.find(({ number }) => number === failure.release)?.number,
  }));
}

function ofProcesses({ processes, release: serving }: AppView): readonly Failure[] {
  const isFailing = ({ state, cause, release }: InstanceView): boolean =>
    release === serving && (state === 'failing' || (state === 'starting' && isProgramEnd(cause)));
  return processes.flatMap(({ name, instances, ready }) => {
    const failing = instances.find(isFailing);
    if (failing === undefined) return [];
    const text = `${failing.name} on ${failing.host} ${failing.detail ?? 'is not ready'}`;
    return { ...failing, name, title: `${name} is failing`, text, isBroken: ready === 0, hasEnded: false };
  });
}

function ofUpdate({ updates: [update], release: serving }: AppView): readonly Failure[] {
  if (!update?.failure) return [];
  const { release, failure, outcome } = update;
  const name = processOf({ container: failure.container ?? '' });
  // The text of this step does not name it.
  const text = name === 'prepare' ? `prepare ${failure.text}` : failure.text;
  const title = failedVerdict(update);
  return [{ ...failure, text, name, release, title, isBroken: serving === null, hasEnded: outcome !== 'running' }];
}

function ofJobs({ name: app, jobs, jobRuns = [] }: AppView): readonly Failure[] {
  return jobs.filter(hasFailed).flatMap(({ name }) => {
    const run = jobRuns.find(({ job, outcome }) => job === name && isFailure(outcome));
    if (run === undefined) return [];
    const container = run.host === undefined ? undefined : `${sandboxOf(app)}/${runName(run)}`;
    const text = `${runName(run)} ${run.text}`;
    return { ...run, name, container, title: `The job ${name} has failed`, text, isBroken: false, hasEnded: true };
  });
}

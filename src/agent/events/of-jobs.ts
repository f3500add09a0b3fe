// The ends of runs that only the scheduler knows. The host of a job reports a program that has failed by itself.

import type { JobRunView } from '../../apps/model/api.ts';
import { detachedJob, isFailure } from '../../apps/model/job-state.ts';
import { runName } from '../../apps/model/job-view.ts';
import { sandboxOf } from '../../apps/model/names.ts';
import type { AppState } from '../../apps/model/state.ts';
import { type EventRecord, recordOf } from './record.ts';

type Incident = JobRunView & { readonly end: number };

/** The last case is a run that a move, a drain or the end of its release has stopped. */
function isSchedulersEnd({ outcome, cause }: Pick<JobRunView, 'outcome' | 'cause'>): boolean {
  return outcome === 'timeout' || outcome === 'unknown' || (outcome === 'failed' && cause?.code === 'stopped');
}

export function jobIncidents({ jobs, detached = [] }: AppState): readonly Incident[] {
  return [
    ...Object.entries(jobs).flatMap(([job, { history = [] }]) =>
      history.filter(isSchedulersEnd).map((run) => ({ job, ...run })),
    ),
    ...detached.filter(({ outcome }) => isFailure(outcome)).map((run) => ({ job: detachedJob, ...run })),
  ];
}

export function jobEvents(app: AppState): readonly EventRecord[] {
  return jobIncidents(app).map((run) =>
    recordOf(['job', app.name, run.start, run.run], {
      at: run.end,
      kind: 'job',
      level: 'error',
      app: app.name,
      host: run.host ?? null,
      log: `${sandboxOf(app.name)}/${runName(run)}`,
      text: `${runName(run)} ${run.text}`,
    }),
  );
}

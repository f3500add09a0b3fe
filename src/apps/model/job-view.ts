// What people see of jobs and their runs.

import { formatDuration } from '../../base/durations.ts';
import type { AppView, InstanceView, JobRunView, JobView } from './api.ts';
import { siteOfJobs } from './app-sites.ts';
import { detachedJob } from './job-state.ts';
import { jobTimesOf } from './job-times.ts';
import { type AppState, type InstanceState, specOf } from './state.ts';

export function jobViews(app: AppState): readonly JobView[] {
  const site = siteOfJobs(app.sites);
  return Object.entries(app.jobs).map(([name, job]) => {
    const { timer, last, upcoming, suspended, queued } = job;
    const { timeoutMs, retries } = specOf(app, app.release)?.jobs[name] ?? {};
    const isCancelled = job.history?.find(({ outcome }) => outcome !== 'missed')?.outcome === 'cancelled';
    return {
      name,
      ...jobTimesOf(timer.at),
      next: timer.next === undefined ? null : Math.max(timer.next, upcoming ?? 0),
      ...(upcoming !== undefined && timer.next !== undefined && timer.next < upcoming && { due: timer.next }),
      running: Object.values(app.instances).some(({ process, leaving }) => process === name && !leaving),
      last: last === undefined ? null : { ...last, ...(isCancelled && { cancelled: true }) },
      ...(site !== undefined && { site }),
      ...(suspended && { suspended }),
      ...(queued && { queued }),
      ...(timeoutMs !== undefined && { timeoutMs }),
      ...(retries !== undefined && { retries }),
    };
  });
}

/** Newest first. */
export function jobRunViews({ instances, jobs, detached = [] }: AppState): readonly JobRunView[] {
  return [
    ...Object.values(instances)
      .filter(({ kind, argv, leaving }) => (kind === 'job' || argv !== undefined) && !leaving)
      .map(activeRun),
    ...Object.entries(jobs).flatMap(([job, { history = [] }]) => history.map((run) => ({ job, ...run }))),
    ...detached.map((run) => ({ job: detachedJob, ...run })),
  ].sort((a, b) => b.start - a.start || (b.run ?? 0) - (a.run ?? 0));
}

function activeRun(instance: InstanceState): JobRunView {
  const { process, index, release, host, since, began = since, was_ready, attempt, by, token, argv } = instance;
  return {
    job: process,
    run: index,
    release,
    host,
    start: began,
    end: null,
    outcome: was_ready ? 'running' : 'starting',
    text: activityOf(instance),
    ...(instance.cause && { cause: instance.cause }),
    ...((instance.lost !== undefined || instance.held) && { isHindered: true }),
    ...(attempt !== undefined && { attempt }),
    ...(by !== undefined && { by }),
    ...(token !== undefined && { token }),
    ...(argv !== undefined && { argv }),
  };
}

function activityOf({ lost, held, was_ready, detail }: InstanceState): string {
  if (lost !== undefined) return 'is out of reach';
  if (held) return 'waits for its volume';
  return was_ready ? 'is running' : (detail ?? 'is starting');
}

/** `nightly.17`, as `logs` and `jobs` take it. */
export function runName({ job, run }: Pick<JobRunView, 'job' | 'run'>): string {
  return run === undefined ? job : `${job}.${run}`;
}

/** The runs of `stellwerk run` without `--detach`. They have no history. */
export function attachedRuns({ runs }: Pick<AppView, 'runs'>): readonly InstanceView[] {
  return runs.filter(({ attached }) => attached);
}

/** A cancelled run is no reason for attention. */
export function hasFailed({ last }: Pick<JobView, 'last'>): boolean {
  return last !== null && !last.ok && !last.cancelled;
}

/** A sentence about a run that has ended. */
export function endText(app: string, run: JobRunView): string {
  const { outcome, text, start, end } = run;
  const name = `${app}/${runName(run)}`;
  if (outcome === 'done') return `${name} is done after ${formatDuration((end ?? start) - start)}.`;
  return `${name} ${text}.`;
}

export function isQueued({ jobs }: AppView, token: string | undefined): boolean {
  return jobs.some(({ queued }) => queued !== undefined && queued.token === token);
}

// Decides when a job needs attention.
import { siteOfJobs } from './app-sites.ts';
import { isFailure, type JobState } from './job-state.ts';
import { jobTimesOf } from './job-times.ts';
import { reasonsText } from './process-text.ts';
import type { AppState, InstanceState } from './state.ts';

export interface JobWarning {
  readonly kind: 'job-failing' | 'job-missed' | 'job-skipped';
  readonly job: string;
  readonly text: string;
  readonly cause?: JobCause;
  readonly sinceMs?: number;
}

/** The run that has failed or that holds up the others. */
export interface JobCause {
  /** Undefined if the history lacks its number. */
  readonly run: number | undefined;
  /** Its host, if that was lost before it reported a result. */
  readonly lostOn?: string;
  /** A later run or retry has started or is queued, so nobody should start another. */
  readonly isRepeated?: true;
}

type Found = Omit<JobWarning, 'job'> | null;

/** A little less than an hour, because a run starts after its time. */
const rareGapMs = 55 * 60_000;

/** The warnings of a stopped app return when it starts. */
export function jobWarnings(app: AppState): readonly JobWarning[] {
  return Object.entries(app.halt || siteOfJobs(app.sites) ? {} : app.jobs).flatMap(([name, job]) => {
    const title = `The job ${app.name}/${name}`;
    const active = Object.values(app.instances).find(({ kind, process }) => kind && process === name);
    const found = [
      obstacle(title, job) ?? failure(title, job, active),
      skipped(title, job, active) ?? missed(title, job),
    ];
    return found.flatMap((each) => (each === null ? [] : { ...each, job: name }));
  });
}

function obstacle(title: string, { timer, unplaced, suspended }: JobState): Found {
  const { timezone } = jobTimesOf(timer.at);
  if (timezone !== undefined && timer.next === undefined && suspended === undefined) {
    const text = `${title} does not start, because the leader does not know the time zone ${timezone}. Upgrade Stellwerk and Node.js on all hosts.`;
    return { kind: 'job-failing', text };
  }
  if (unplaced === undefined) return null;
  return { kind: 'job-failing', text: `${title} is due, but no host can take it (${reasonsText(unplaced)}).` };
}

function failure(title: string, job: JobState, active: InstanceState | undefined): Found {
  const { failures = 0 } = job;
  const last = failures === 0 ? undefined : job.history?.find(({ outcome }) => isFailure(outcome));
  if (last === undefined || (failures === 1 && !isRare(job, last.start))) return null;
  const once = last.attempt === undefined ? '. Its run' : ` in ${last.attempt} attempts. The last one`;
  const text = `${title} has failed${failures > 1 ? ` ${failures} times in a row. The last run` : once} ${last.text}.`;
  const cause: JobCause = {
    run: last.run,
    ...(last.outcome === 'unknown' && last.host && { lostOn: last.host }),
    ...((job.queued || (active && !active.result && !active.leaving)) && { isRepeated: true }),
  };
  return { kind: 'job-failing', text, cause, sinceMs: job.failing ?? last.end };
}

/** Whether no start follows within the hour that could make up for a failure, or confirm it. */
function isRare({ timer }: JobState, startMs: number): boolean {
  const hasOneMinute = /^(?:@|\d+ )/.test(jobTimesOf(timer.at).at);
  return hasOneMinute || (timer.next ?? Number.POSITIVE_INFINITY) - startMs >= rareGapMs;
}

function skipped(title: string, job: JobState, active: InstanceState | undefined): Found {
  if (!job.skipped || active === undefined) return null;
  const text = `${title} skips its starts, because its run on ${active.host} has not ended.`;
  return { kind: 'job-skipped', text, cause: { run: active.index } };
}

function missed(title: string, { missed }: JobState): Found {
  if (missed === undefined) return null;
  return { kind: 'job-missed', text: `${title} has missed a start, because ${missed.reason}.`, sinceMs: missed.at };
}

// What commands print about jobs and their runs.

import { hiddenValue } from '../../../agent/reading/hide-values.ts';
import type { AppView, JobRunView, JobView } from '../../../apps/model/api.ts';
import { detachedJob, isFailure } from '../../../apps/model/job-state.ts';
import { attachedRuns, runName } from '../../../apps/model/job-view.ts';
import { stoppedText } from '../../../apps/model/standby-view.ts';
import { formatDuration } from '../../../base/durations.ts';
import { timeText } from '../../../base/time-text.ts';
import { aligned } from '../../../terminal/table.ts';

/** `status` names a failed detached run for this long. */
const recentMs = 86_400_000;

/** Local time, with the date unless it is today. */
function momentText(ms: number, now: number): string {
  const text = timeText(ms);
  return text.slice(text.startsWith(timeText(now).slice(0, 10)) ? 11 : 0, 16);
}

export function lastText({ jobRuns }: AppView, { name, running, last }: JobView, now: number): string {
  const active = jobRuns.find(({ job, end }) => job === name && end === null);
  if (active !== undefined) return activeText(active, now);
  if (running) return 'runs now';
  if (last === null) return 'has not run yet';
  return `last ${momentText(last.start, now)}, ${formatDuration(last.end - last.start)}, ${last.ok ? 'done' : last.text}`;
}

function activeText(run: JobRunView, now: number): string {
  const { start, host, text, attempt, outcome } = run;
  // The start is the only time that is known, and a run may have been out of reach for less than that.
  const started = momentText(start, now);
  const state =
    outcome === 'running' && !run.isHindered
      ? `${text} since ${started} on ${host}`
      : `${text} on ${host}, started at ${started}`;
  return `${state}${attempt === undefined ? '' : `, attempt ${attempt}`}`;
}

/** A time that has passed is never called the next one. */
export function nextText({ next, due, queued, suspended, timezone, site }: JobView, now: number): string {
  const waiting = due ?? (next !== null && next <= now ? next : undefined);
  return [
    site && `runs in the site ${site}`,
    suspended && `suspended by ${suspended.by} since ${momentText(suspended.since, now)}`,
    queued?.attempt !== undefined &&
      `attempt ${queued.attempt} ${queued.at > now ? `in ${formatDuration(queued.at - now)}` : 'is due'}`,
    waiting !== undefined && `due since ${momentText(waiting, now)}`,
    next !== null && next > now && `next ${momentText(next, now)}${zoneText(next, timezone)}`,
  ]
    .filter((part) => typeof part === 'string')
    .join(', ');
}

/** The other times are those of this machine, so the time in the job's own zone follows. */
function zoneText(ms: number, timeZone: string | undefined): string {
  if (timeZone === undefined) return '';
  try {
    return ` (${new Date(ms).toLocaleTimeString('en-GB', { timeZone, timeStyle: 'short' })} in ${timeZone})`;
  } catch {
    // This Node.js is older than that of the leader.
    return '';
  }
}

/** The detached runs that are under way, and the newest one if it has failed recently. */
export function detachedRows({ jobRuns }: AppView, now: number): readonly (readonly [string, string])[] {
  return jobRuns
    .filter(({ job }) => job === detachedJob)
    .filter(({ end, outcome }, index) => end === null || (index === 0 && isFailure(outcome) && now - end < recentMs))
    .map((run) => [
      runName(run),
      `${run.end === null ? activeText(run, now) : `${run.text} at ${momentText(run.end, now)}`} ${programText(run)}`,
    ]);
}

export function attachedRows(app: AppView, now: number): readonly (readonly [string, string])[] {
  return attachedRuns(app).map(({ name, state, since, host, by }) => [
    name,
    `${state === 'lost' ? 'is out of reach' : 'is running'} on ${host}, started at ${momentText(since, now)} for a command${by === undefined ? '' : ` of ${by}`}`,
  ]);
}

function programText({ argv = [] }: JobRunView): string {
  if (argv[0] === hiddenValue) return hiddenValue;
  const text = argv.join(' ').replace(/\s+/g, ' ');
  return `(${text.length > 60 ? `${text.slice(0, 57)}...` : text})`;
}

export function jobTableLines(apps: readonly AppView[], now: number): readonly string[] {
  const rows = apps.flatMap((app) => [
    ...app.jobs.map((job) => [
      `${app.name}/${job.name}`,
      `${job.at} ${job.timezone ?? 'UTC'}`,
      lastText(app, job, now),
      nextText(job, now) || (app.stopped ? stoppedText(app.standby) : '-'),
    ]),
    ...detachedRows(app, now).map(([name, text]) => [`${app.name}/${name}`, 'detached', text, '-']),
    ...attachedRows(app, now).map(([name, text]) => [`${app.name}/${name}`, 'attached', text, '-']),
  ]);
  return rows.length === 0 ? [] : aligned([['JOB', 'SCHEDULE', 'STATE', 'START'], ...rows]);
}

/** The rest of a sentence about the run. */
function resultText({ outcome, text }: JobRunView): string {
  return outcome === 'done' ? 'done' : text;
}

export function historyLines(runs: readonly JobRunView[], now: number): readonly string[] {
  const rows = runs.map((run) => {
    const { start, end, outcome, host = '-', release, by, attempt, argv } = run;
    const isMissed = outcome === 'missed';
    const further = isMissed && end !== null && end > start ? `; likewise until ${timeText(end)}` : '';
    return [
      runName(run),
      timeText(start),
      isMissed ? '-' : formatDuration((end ?? now) - start),
      host,
      release === undefined ? '-' : `r${release}`,
      `${by ?? 'schedule'}${attempt === undefined ? '' : `, attempt ${attempt}`}`,
      `${resultText(run)}${further}${argv === undefined ? '' : ` ${programText(run)}`}`,
    ];
  });
  return aligned([['RUN', 'START', 'TIME', 'HOST', 'RELEASE', 'STARTED BY', 'RESULT'], ...rows]);
}

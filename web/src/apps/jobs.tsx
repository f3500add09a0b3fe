import type { AppView, JobRunView, JobView } from '../../../src/apps/model/api.ts';
import { isFailure } from '../../../src/apps/model/job-state.ts';
import { hasFailed, runName } from '../../../src/apps/model/job-view.ts';
import { formatDuration } from '../common/format.ts';
import { Mark, type Tone } from '../common/mark.tsx';
import { Moment } from '../verwalter/roles/moment.tsx';
import { AppButton } from './app-button.tsx';
import { TableSection } from './table.tsx';

/** Older runs are listed only if they have failed. */
const recentRuns = 10;

export function Jobs({ app, now }: { app: AppView; now: number }) {
  return (
    <TableSection
      title="Jobs"
      rows={app.jobs}
      keyOf={({ name }) => name}
      columns={[
        { title: 'Job', cell: ({ name }) => name },
        {
          title: 'Schedule',
          cell: ({ at, timezone = 'UTC' }) => (
            <span>
              <code>{at}</code> {timezone}
            </span>
          ),
        },
        { title: 'Next run', cell: (job) => <NextRun job={job} now={now} /> },
        { title: 'Last run', kind: 'text', cell: (job) => <LastRun job={job} now={now} /> },
        { title: 'Actions', kind: 'acts', cell: (job) => <JobButtons app={app} job={job} /> },
      ]}
    />
  );
}

function JobButtons({ app, job: { name, running, suspended } }: { app: AppView; job: JobView }) {
  return (
    <div class="inline">
      {!running && !app.stopped && (
        <AppButton
          app={app.name}
          // Each action changes the revision, so only a repetition of this request has the same token.
          action={{ action: 'run-job', job: name, token: `ui-${app.revision}` }}
          title="Run now"
          subject={name}
          confirm={`Start the job ${name} now?`}
        />
      )}
      <AppButton
        app={app.name}
        action={{ action: suspended ? 'resume-job' : 'suspend-job', job: name }}
        title={suspended ? 'Resume job' : 'Suspend'}
        subject={name}
      />
    </div>
  );
}

export function JobRuns({ app, now }: { app: AppView; now: number }) {
  const { jobRuns = [] } = app;
  return (
    <TableSection
      title="Runs"
      rows={jobRuns.filter(({ end, outcome }, index) => index < recentRuns || end === null || isFailure(outcome))}
      keyOf={(run) => `${runName(run)} ${run.start}`}
      columns={[
        { title: 'Run', cell: runName },
        { title: 'Start', cell: ({ start }) => <Moment ms={start} now={now} /> },
        {
          title: 'Time',
          cell: ({ start, end, outcome }) => outcome !== 'missed' && formatDuration((end ?? now) - start),
        },
        { title: 'Host', cell: ({ host }) => host },
        { title: 'Started by', cell: ({ by = 'schedule', attempt }) => (attempt ? `${by}, attempt ${attempt}` : by) },
        {
          title: 'Result',
          kind: 'text',
          cell: (run) => (
            <span>
              <Mark tone={toneOf(run)} />
              {run.text} {run.argv && <code>{run.argv.join(' ')}</code>}
            </span>
          ),
        },
        {
          title: 'Actions',
          kind: 'acts',
          cell: ({ job, run, end }) =>
            end === null &&
            run !== undefined && (
              <AppButton
                app={app.name}
                action={{ action: 'cancel-job', job, run }}
                title="End run"
                subject={runName({ job, run })}
                confirm={`End ${runName({ job, run })} before it is complete?`}
              />
            ),
        },
      ]}
    />
  );
}

function toneOf({ outcome }: JobRunView): Tone {
  if (outcome === 'done') return 'good';
  return isFailure(outcome) || outcome === 'missed' ? 'bad' : 'idle';
}

export function NextRun({ job, now }: { job: JobView; now: number }) {
  if (job.running) return <b>running now</b>;
  if (job.site !== undefined) return <span>runs in the site {job.site}</span>;
  const next = job.queued?.at ?? job.due ?? job.next;
  if (next === null) return <span>{job.suspended ? `suspended by ${job.suspended.by}` : 'none'}</span>;
  return next <= now + 1000 ? <span>due</span> : <Moment ms={next} now={now} />;
}

export function LastRun({ job, now }: { job: JobView; now: number }) {
  const { last } = job;
  if (last === null) return <span class="muted">has not run yet</span>;
  return (
    <span>
      <Mark tone={last.ok ? 'good' : hasFailed(job) ? 'bad' : 'idle'} />
      {last.text}, <Moment ms={last.end} now={now} />, took {formatDuration(last.end - last.start)}
    </span>
  );
}

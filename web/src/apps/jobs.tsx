import type { JobView } from '../../../src/apps/model/api.ts';
import { formatDuration } from '../common/format.ts';
import { Mark } from '../common/mark.tsx';
import { Moment } from '../verwalter/roles/moment.tsx';
import { TableSection } from './table.tsx';

export function Jobs({ jobs, now }: { jobs: readonly JobView[]; now: number }) {
  return (
    <TableSection
      title="Jobs"
      rows={jobs}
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
      ]}
    />
  );
}

export function NextRun({ job, now }: { job: JobView; now: number }) {
  if (job.running) return <b>running now</b>;
  return job.next !== null && job.next <= now + 1000 ? <span>due</span> : <Moment ms={job.next} now={now} />;
}

export function LastRun({ job: { last }, now }: { job: JobView; now: number }) {
  if (last === null) return <span class="muted">has not run yet</span>;
  return (
    <span>
      <Mark tone={last.ok ? 'good' : 'bad'} />
      {last.text}, <Moment ms={last.end} now={now} />, took {formatDuration(last.end - last.start)}
    </span>
  );
}

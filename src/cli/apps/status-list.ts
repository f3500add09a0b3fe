// What `stellwerk status` prints about all apps of a cluster.

import type { Problem } from '../../agent/problems/model/problem.ts';
import type { MeasuredApp } from '../../apps/deployment/cluster/requests.ts';
import { healthOf } from '../../apps/model/health.ts';
import { hasFailed } from '../../apps/model/job-view.ts';
import { busiestOf, shownTraffic, totalReadyText } from '../../apps/model/process-text.ts';
import { ungrouped } from '../../apps/model/ungrouped-problems.ts';
import { roughDuration } from '../../base/durations.ts';
import { counted } from '../../base/quantities.ts';
import { aligned } from '../../terminal/table.ts';
import { maxDetailed } from '../cluster/status/text.ts';
import { appLines, notesOf, trafficText } from './status-text.ts';

const header = ['APP', 'RELEASE', 'SINCE', 'READY', 'ADDRESS', 'TRAFFIC'];

/** `problems` are printed before these lines. */
export function appListLines(
  apps: readonly MeasuredApp[],
  now: number,
  problems: readonly Problem[],
): readonly string[] {
  const details = (some: readonly MeasuredApp[]) => some.flatMap((app) => ['', ...appLines(app, now)]);
  if (apps.length <= maxDetailed) return details(apps);
  const troubled = new Set(ungrouped(problems).map(({ app }) => app));
  const notable = apps.filter((app) => troubled.has(app.name) || needsAttention(app, now));
  const rows = apps.filter((app) => !notable.includes(app)).map((app) => rowOf(app, now));
  // The first lines of a long list may have left the screen.
  const above = [
    ...(problems.length > 0 ? [counted(problems.length, 'problem')] : []),
    ...(notable.length > 0 ? [`the details of ${counted(notable.length, 'app')}`] : []),
  ];
  return [
    ...details(notable),
    ...(rows.length === 0 ? [] : ['', ...aligned([header, ...rows])]),
    '',
    `${apps.length} apps. ${above.length > 0 ? `See above for ${above.join(' and ')}. ` : ''}For more about one:  stellwerk status APP`,
  ];
}

/** What `stellwerk apps list` prints. */
export function appTableLines(apps: readonly MeasuredApp[], now: number): readonly string[] {
  const notable = apps.filter((app) => needsAttention(app, now)).map(({ name }) => name);
  return [
    ...aligned([header, ...apps.map((app) => rowOf(app, now))]),
    ...(notable.length === 0
      ? []
      : ['', `There is more to know about ${notable.join(', ')}:  stellwerk status ${notable[0]}`]),
  ];
}

function needsAttention(app: MeasuredApp, now: number): boolean {
  const hasFailedJob = app.jobs.some(hasFailed);
  const isFailing = app.processes.some(({ instances }) =>
    instances.some(({ state }) => state === 'failing' || state === 'lost'),
  );
  const { tone, isProblem } = healthOf(app);
  return isProblem || tone === 'bad' || !app.settled || hasFailedJob || isFailing || notesOf(app, now).length > 0;
}

function rowOf(app: MeasuredApp, now: number): readonly string[] {
  const { name, release, since, stopped, urls, usage } = app;
  return [
    name,
    release === null ? '-' : `r${release}`,
    roughDuration(now - (stopped?.since ?? since ?? now)),
    [totalReadyText(app), app.paused && 'paused'].filter(Boolean).join(', ') || '-',
    `${urls[0] ?? '-'}${urls.length > 1 ? ` +${urls.length - 1}` : ''}`,
    trafficText(busiestOf(shownTraffic(app, usage))),
  ];
}

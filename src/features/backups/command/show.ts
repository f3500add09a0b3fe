import { drillText } from '../../../apps/model/drill.ts';
import { formatDuration } from '../../../base/durations.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { utcText } from '../../../base/time-text.ts';
import type { Session } from '../../../cli/remote/session.ts';
import type { AgentClient } from '../../../client/agent.ts';
import { call } from '../../../client/call.ts';
import { exits } from '../../../client/exits.ts';
import { patient } from '../../../client/patient.ts';
import { aligned } from '../../../terminal/table.ts';
import { logKeptMs } from '../log/parts.ts';
import { gapsText, gapText } from '../log/path.ts';
import type { BackupsView, BackupView, TaskView } from '../model/api.ts';
import { listingMs } from '../repository.ts';

/** For requests that make the agent call restic several times. */
export const repositoryMs = 180_000;
/** For those that also list the backups. */
export const withListingMs = repositoryMs + listingMs;
const titles: Readonly<Record<string, string>> = {
  state: 'state and images',
  verify: 'test restore',
  prune: 'pruning',
};

export const leftText = 'from before a reset; has changes that later backups lack';

export async function backupsView(cluster: Pick<AgentClient, 'get' | 'clock'>): Promise<BackupsView> {
  return call(patient(cluster), 'GET /v1/cluster-backups');
}

export async function backupsIn(cluster: Pick<AgentClient, 'get' | 'clock'>): Promise<readonly BackupView[]> {
  return call(cluster, 'GET /v1/cluster-backups/list', { timeoutMs: withListingMs });
}

/** Empty unless it is the state of a recovered cluster. */
export function originText({ origin }: BackupView): string {
  return origin
    ? `recovered on ${utcText(origin.atMs)} from ${origin.backup.slice(0, 8)} of the cluster ${origin.cluster}`
    : '';
}

export function policyText({ policy, isAppendOnly }: BackupsView): string {
  const { everyMs, keepLast, keepDaily, keepWeekly, keepMonthly } = policy;
  if (isAppendOnly)
    return `Every ${formatDuration(everyMs)}. The repository is append-only. To delete old backups, run on another machine:  stellwerk backups expire REPOSITORY`;
  return `Every ${formatDuration(everyMs)}. Keeps the last ${keepLast}, and ${keepDaily} daily, ${keepWeekly} weekly and ${keepMonthly} monthly ones.`;
}

/** A host does one task at a time, and tells only its result. Any host may be the leader, which has those without a host. */
export function dueText(name: string, tasks: readonly (readonly [string, TaskView])[], nowMs: number): string {
  const own = tasks.find(([each]) => each === name)?.[1].host ?? null;
  const others = tasks.flatMap(([each, { host, nextMs, obstacle }]) =>
    each !== name && nextMs <= nowMs && obstacle === null && (own === null || (host ?? own) === own)
      ? (titles[each] ?? each)
      : [],
  );
  if (others.length === 0) return 'running, or about to start';
  return `running, or waiting for ${others.length > 3 ? `${others.length} other tasks` : others.join(', ')}`;
}

export function taskLines(tasks: readonly (readonly [string, TaskView])[], excluded: readonly string[] = []) {
  const nowMs = Date.now();
  const rows = tasks.map(([name, { host, last, failure, nextMs, isOverdue, obstacle, left }]) => {
    const next = nextMs <= nowMs ? `due: ${dueText(name, tasks, nowMs)}` : `next in ${formatDuration(nextMs - nowMs)}`;
    const failed = failure && `${failure.isWaiting ? 'waits' : 'failed'} ${failure.text}`;
    return [
      titles[name] ?? name,
      host ?? 'leader',
      last === null ? 'never' : `${formatDuration(nowMs - last.atMs)} ago`,
      last?.bytes ? formatBytes(last.bytes) : '',
      [
        isOverdue && 'overdue',
        left && `lacks the changes of ${left.map(({ id }) => id).join(', ')} since a reset (see stellwerk status)`,
        obstacle ?? failed ?? next,
        last?.hasStopped && 'needs a stop, because it has no snapshots',
      ]
        .filter(Boolean)
        .join('; '),
    ];
  });
  return aligned([...rows, ...excluded.map((name) => [name, '', '', '', 'backup: false'])]).map((line) => `  ${line}`);
}

export function databaseLines({ databases, tasks }: BackupsView): readonly string[] {
  const rows = databases.map((volume) => {
    const { last, skipped } = tasks.verify?.last?.databases?.[volume] ?? {};
    const remarks = [
      last?.text,
      skipped && `not started last time: ${skipped}`,
      !last && !skipped && 'to test it now:  stellwerk backups verify',
    ];
    return [
      `  ${volume}`,
      last ? `${formatDuration(Date.now() - last.atMs)} ago` : 'never',
      remarks.filter(Boolean).join('; '),
    ];
  });
  return rows.length === 0 ? [] : ['When the test restore last started each database on its backup:', ...aligned(rows)];
}

function logLines(tasks: readonly (readonly [string, TaskView])[]): readonly string[] {
  const rows = tasks.flatMap(([name, { log }]) => {
    if (log === undefined) return [];
    const { savedMs, lateSinceMs, obstacle, gap } = log;
    const remarks = [
      lateSinceMs !== undefined && `unsaved writes for ${formatDuration(Date.now() - lateSinceMs)}`,
      obstacle,
      gap && Date.now() - (gap.toMs ?? Date.now()) < logKeptMs && `a gap ${gapText(gap)}`,
    ];
    return [[`  ${name}`, savedMs === null ? 'not saved' : utcText(savedMs), remarks.filter(Boolean).join('; ')]];
  });
  return rows.length === 0
    ? []
    : ['The log of each database is saved up to this time, which does not advance while it is idle:', ...aligned(rows)];
}

export function gapLines({ tasks }: BackupsView): readonly string[] {
  const rows = Object.entries(tasks.verify?.last?.gaps ?? {}).map(([name, gaps]) => [`  ${name}`, gapsText(gaps)]);
  return rows.length === 0 ? [] : ['The last test restore found the log missing or damaged:', ...aligned(rows)];
}

export async function showStatus({ cluster, print }: Session): Promise<number> {
  const view = await backupsView(cluster);
  if (view.drill !== undefined) {
    const source = view.repository === null ? '' : `, and reads backups from ${view.repository}`;
    print(view, drillText, `It has the data of the cluster ${view.drill.cluster}${source}.`);
    return exits.fine;
  }
  if (view.repository === null) {
    print(view, 'Backups are off. To start them:  stellwerk backups setup REPOSITORY');
    return exits.fine;
  }
  const tasks = Object.entries(view.tasks);
  const head = `Backups of the cluster ${view.cluster} go to ${view.repository}`;
  print(
    view,
    head,
    policyText(view),
    ...taskLines(tasks, view.excluded),
    ...logLines(tasks),
    ...gapLines(view),
    ...databaseLines(view),
  );
  const isFine = tasks.every(
    ([, { failure, isOverdue, left, log }]) =>
      !isOverdue && !left && log?.lateSinceMs === undefined && (failure === null || failure.isWaiting),
  );
  return isFine ? exits.fine : exits.notFine;
}

export function backupLines(backups: readonly BackupView[], withCluster: boolean): readonly string[] {
  return aligned(
    backups.map((each) => [
      ...[each.id, ...(withCluster ? [`cluster ${each.cluster}`] : []), utcText(each.atMs)],
      ...[each.subject, each.host, formatBytes(each.bytes), ...(withCluster && each.origin ? [originText(each)] : [])],
      ...((each.logUntilMs ?? 0) > each.atMs ? [`log up to ${utcText(each.logUntilMs ?? 0)}`] : []),
      ...(each.isLeft ? [leftText] : []),
    ]),
  );
}

export async function listBackups(
  { cluster, print }: Session,
  subject: string | undefined,
  { all }: { readonly all: boolean },
): Promise<number> {
  const own = (await backupsView(cluster)).cluster;
  const matching = (await backupsIn(cluster)).filter(
    (each) => subject === undefined || `${each.subject}/`.startsWith(`${subject}/`),
  );
  const shown = matching.filter((each) => all || each.cluster === own).toReversed();
  for (const [index, line] of backupLines(shown, all).entries()) print(shown[index] ?? {}, line);
  if (matching.length === 0) process.stderr.write('There are no such backups.\n');
  if (shown.length < matching.length) process.stderr.write('--all also lists the backups of other clusters.\n');
  return exits.fine;
}

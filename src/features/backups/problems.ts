import { declaring } from '../../agent/problems/model/declaration.ts';
import type { Check, NodeFacts } from '../../agent/problems/model/facts.ts';
import type { Finding } from '../../agent/problems/model/problem.ts';
import { drillText } from '../../apps/model/drill.ts';
import { formatDuration } from '../../base/durations.ts';
import { utcText } from '../../base/time-text.ts';
import { gapsText, gapText } from './log/path.ts';
import type { LeftBackup, Success, TaskView } from './model/api.ts';
import { kinds } from './problems/kinds.ts';

const declared = declaring(kinds);

const titles: Readonly<Record<string, string>> = {
  state: "The backup of the cluster's state",
  verify: 'The test restore',
  prune: 'The deletion of expired backups',
};

/** Nothing can fill a gap, so its report ends by itself. */
const gapShownMs = 86_400_000;

/** Tasks of backups that have failed or are overdue, or the drill that has none. */
export function backupFindings({ backups, nowMs }: Pick<NodeFacts, 'backups' | 'nowMs'>): readonly Finding[] {
  if (backups?.drill) return [{ ...declared('drill'), host: null, message: drillText, sinceMs: backups.drill.atMs }];
  return Object.entries(backups?.tasks ?? {}).flatMap(([name, task]) => [
    ...resetFindings(name, task.left ?? []),
    ...findingsOf(name, task, nowMs),
    ...logFindings(name, task, backups?.tasks.verify?.last, nowMs),
  ]);
}

function logFindings(
  subject: string,
  { log }: TaskView,
  tested: Success | null | undefined,
  nowMs: number,
): readonly Finding[] {
  const { lateSinceMs, obstacle = 'the upload has not ended yet', gap } = log ?? {};
  const [app = ''] = subject.split('/');
  const common = { host: null, subject, role: app, app };
  const findings: Finding[] = [];
  if (lateSinceMs !== undefined) {
    const message = `The writes to ${subject} since ${utcText(lateSinceMs)} are not in the repository: ${obstacle}`;
    findings.push({ ...common, ...declared('backup-log-late'), message });
  }
  const found = tested && nowMs - tested.atMs < gapShownMs && tested.gaps?.[subject];
  const message = [
    gap &&
      nowMs - (gap.toMs ?? nowMs) < gapShownMs &&
      `The saved log of ${subject} has a gap ${gapText(gap)}. Before that part could be saved, the server reused the file, the host lost the file, or the volume was moved or restored.`,
    found && `The test restore found the saved log of ${subject} missing or damaged ${gapsText(found)}.`,
  ]
    .filter(Boolean)
    .join(' ');
  if (message !== '') findings.push({ ...common, ...declared('backup-log-gap'), message });
  return findings;
}

function resetFindings(subject: string, left: readonly LeftBackup[]): readonly Finding[] {
  const [first] = left;
  if (first === undefined) return [];
  const named = left.map(({ id, atMs }) => `${id} of ${utcText(atMs)}`).join(', ');
  const [app = '', volume] = subject.split('/');
  const message =
    volume === undefined
      ? `The cluster was reset to an earlier disk, and lacks the changes in the backup ${named}. People, keys and hosts that were removed since that disk are back, later deployments and secrets are missing, and jobs may have run again.`
      : `The volume ${subject} was reset to an earlier disk, and lacks the writes in the backup ${named}.`;
  const ofApp = volume !== undefined && { role: app, app };
  return [{ host: null, subject, ...ofApp, ...declared('backup-ahead', { subject, backup: first.id }), message }];
}

function findingsOf(name: string, { failure, isOverdue, last, obstacle }: TaskView, nowMs: number): readonly Finding[] {
  const title = titles[name] ?? `The backup of the volume ${name}`;
  const action = name === 'verify' || name === 'prune' ? name : 'run';
  const age = last === null ? 'It has never succeeded' : `It last succeeded ${formatDuration(nowMs - last.atMs)} ago`;
  const app = name.includes('/') ? name.slice(0, name.indexOf('/')) : null;
  const common = { host: null, subject: name, ...(app !== null && { role: app, app }) };
  if (failure !== null && !failure.isWaiting) {
    const { lackedRoom = false, hasStopped = false } = failure;
    const details = { action, age, lackedRoom, hasStopped } as const;
    return [{ ...common, ...declared('backup-failed', details), message: `${title} has failed ${failure.text}` }];
  }
  if (!isOverdue) return [];
  const reason = obstacle ?? failure?.text;
  const message = `${title} is overdue${reason === undefined ? '' : `: ${reason}`}`;
  return [{ ...common, ...declared('backup-overdue', { action, age }), message }];
}

export const checks: readonly Check[] = [backupFindings];

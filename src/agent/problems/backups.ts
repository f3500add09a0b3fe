import type { TaskView } from '../../apps/storage/backup/api.ts';
import { formatDuration } from '../../base/quantities.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

const titles: Readonly<Record<string, string>> = {
  state: "The backup of the cluster's state",
  verify: 'The test restore',
  prune: 'The deletion of expired backups',
};
/** After a downtime or a change of the schedule, the hosts need a moment to catch up. */
const afterMs = 60_000;

/** Tasks of backups that have failed or are overdue. */
export function backupFindings({ backups, nowMs }: Pick<NodeFacts, 'backups' | 'nowMs'>): readonly Finding[] {
  return Object.entries(backups?.tasks ?? {}).flatMap(([name, task]) => findingsOf(name, task, nowMs));
}

function findingsOf(name: string, { failure, isOverdue, last, obstacle }: TaskView, nowMs: number): readonly Finding[] {
  const title = titles[name] ?? `The backup of the volume ${name}`;
  const command = `stellwerk backups ${name === 'verify' || name === 'prune' ? name : 'run'}`;
  const age = last === null ? 'It has never succeeded' : `It last succeeded ${formatDuration(nowMs - last.atMs)} ago`;
  const app = name.includes('/') ? name.slice(0, name.indexOf('/')) : null;
  const common = {
    severity: name === 'prune' ? 'warning' : 'error',
    host: null,
    subject: name,
    ...(app !== null && { role: app, app }),
  } as const;
  if (failure !== null && !failure.isWaiting) {
    const advice = `${age}. It is repeated every few minutes. Correct the cause, then try it at once with: ${command}`;
    return [{ ...common, kind: 'backup-failed', message: `${title} has failed ${failure.text}`, advice }];
  }
  if (!isOverdue) return [];
  const reason = obstacle ?? failure?.text;
  const message = `${title} is overdue${reason === undefined ? '' : `: ${reason}`}`;
  return [{ ...common, kind: 'backup-overdue', message, advice: `${age}. See: stellwerk backups status`, afterMs }];
}

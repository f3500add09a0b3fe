import { divergencesOn } from '../../apps/storage/model/diverged.ts';
import { utcText } from '../../base/time-text.ts';
import type { NodeFacts } from './facts.ts';
import { declared } from './kinds/all.ts';
import type { Finding } from './problem.ts';

/** The keeper's marks outlast restarts, and need neither a leader nor the schedule. */
export function divergedFindings({ apps }: Pick<NodeFacts, 'apps'>): readonly Finding[] {
  if (!apps?.kept) return [];
  const host = apps.paths?.hostname ?? 'A host';
  return divergencesOn(apps.kept).map(({ app, parts, fork, keptAtMs }) => {
    const volumes = parts.flatMap(({ volume, hasWrites }) => (hasWrites ? volume : []));
    const lack = volumes.length === 1 ? 'lacks. The volume' : 'lack. The volumes';
    const snapshot = fork.snapshot === 'none' ? 'without them' : 'from a restored snapshot';
    const source = fork.upToMs === undefined ? snapshot : `from a copy of ${utcText(fork.upToMs)}`;
    const [names, time] = [volumes.join(' and '), utcText(fork.atMs)];
    const isStandby = apps.held?.apps[app]?.standby?.role === 'standby';
    return {
      ...declared('volume-diverged', { parts, isStandby, isReset: fork.isReset === true }),
      role: app,
      app,
      subject: `${app} ${fork.atMs}`,
      sinceMs: keptAtMs,
      message: fork.isReset
        ? `${names} went back to an earlier state, as after a reset of the host to a snapshot of its disk. ${host} has the lost writes up to ${time}`
        : `${host} has writes, set aside at ${utcText(keptAtMs)}, that ${names} ${lack} continued ${source} at ${time}`,
    };
  });
}

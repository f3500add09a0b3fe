import { divergencesOn } from '../../apps/storage/model/diverged.ts';
import { appOf } from '../../apps/storage/pool/context.ts';
import { identityAt } from '../../apps/storage/replication/plan.ts';
import { utcText } from '../../base/time-text.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

type Facts = Pick<NodeFacts, 'apps'>;

export function divergedFindings(facts: Facts): readonly Finding[] {
  return [...markedFindings(facts), ...folderFindings(facts)];
}

/** The folders that the keeper does not turn into diverged snapshots: without a pool, or after `--empty` or a copy by hand. */
function folderFindings({ apps }: Facts): readonly Finding[] {
  const { held = null, folders = {}, kept, paths } = apps ?? {};
  const host = paths?.hostname ?? '';
  return Object.entries(folders).flatMap(
    ([volume, { id, generation = 0, used = 0, busy, state }]): readonly Finding[] => {
      const identity = identityAt(held, volume);
      if (identity?.gap === undefined || identity.host === host || identity.id !== id || state !== 'original')
        return [];
      const hostId = held?.hosts[host]?.id ?? '';
      // A host that has held the volume since the gap has rightly written after it.
      const isLater =
        generation >= (identity.gap_generation ?? identity.generation) ||
        identity.moving?.from === host ||
        ['move', 'replayed'].includes(identity.formers?.[hostId] ?? '');
      const isRetiring = identity.forks?.[hostId] && kept?.volumes[volume]?.live?.obstacle === null;
      if (isLater || used <= identity.gap.at || busy || isRetiring) return [];
      const app = appOf(volume);
      return [
        {
          ...declared('folder-diverged', { volume, host }),
          ...{ role: app, app, subject: volume },
          message: `${host} has run the program of ${volume} until ${utcText(used)}, although the volume had continued on ${identity.host} at ${utcText(identity.gap.at)}. Its writes are only in the old copy on ${host}`,
        },
      ];
    },
  );
}

/** The keeper's marks outlast restarts, and need neither a leader nor the schedule. */
function markedFindings({ apps }: Facts): readonly Finding[] {
  if (!apps?.kept) return [];
  const host = apps.paths?.hostname ?? 'A host';
  return divergencesOn(apps.kept).map(({ app, parts, fork, keptAtMs }) => {
    const volumes = parts.flatMap(({ volume, hasWrites }) => (hasWrites ? volume : []));
    const lack = volumes.length === 1 ? 'lacks. The volume' : 'lack. The volumes';
    const snapshot = fork.snapshot === 'none' ? 'without them' : 'from a restored snapshot';
    const source = fork.upToMs === undefined ? snapshot : `from a copy of ${utcText(fork.upToMs)}`;
    const [names, time] = [volumes.join(' and '), utcText(fork.atMs)];
    // Further divergences of the app are listed below the first one, without their advice.
    const ids = parts.flatMap(({ snapshot, hasWrites }) => (hasWrites ? snapshot : [])).join(' and ');
    const isStandby = apps.held?.apps[app]?.standby?.role === 'standby';
    return {
      ...declared('volume-diverged', { parts, isStandby, isReset: fork.isReset === true }),
      role: app,
      app,
      subject: `${app} ${fork.atMs}`,
      sinceMs: keptAtMs,
      message: fork.isReset
        ? `${names} went back to an earlier state, as after a reset of the host to a snapshot of its disk. ${host} has the lost writes up to ${time}`
        : `${host} has writes, set aside at ${utcText(keptAtMs)} as ${ids}, that ${names} ${lack} continued ${source} at ${time}`,
    };
  });
}

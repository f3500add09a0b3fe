import { type AppState, type AppsState, specOf } from '../../apps/model/state.ts';
import { keptText, totalOf } from '../../apps/storage/model/disk.ts';
import type { KeeperList } from '../../apps/storage/model/keeper-api.ts';
import { worthwhileBytes } from '../../apps/storage/pool/space.ts';
import { formatBytes } from '../../base/quantities.ts';
import { engineNamed, isEntry } from '../../features/databases/engines.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';
import { emptyShare, lowShare } from './space.ts';

const mebibyte = 2 ** 20;
const minRoomBytes = 64 * mebibyte;
const nearShare = 0.9;
const maxNamed = 3;

/** A host without room for images, a full pool, and volumes near their limits. */
export function diskFindings({ sync, apps }: Pick<NodeFacts, 'sync' | 'apps'>): readonly Finding[] {
  const kept = apps?.kept ?? null;
  return [...roomFindings(sync), ...(kept === null ? [] : [...poolFindings(kept), ...limitFindings(kept, apps?.held)])];
}

function roomFindings(sync: NodeFacts['sync']): readonly Finding[] {
  const share = sync?.shares.find(({ name }) => name === 'apps');
  if (share?.freeBytes == null) return [];
  const room = Math.max(0, share.freeBytes - (share.keepFreeBytes ?? 0));
  const largest = share.largestBytes ?? 0;
  if (room >= Math.max(minRoomBytes, largest)) return [];
  const need = largest > room ? `, and its largest image has ${formatBytes(largest)}` : '';
  const message = `New releases may not fit on this host: it has ${formatBytes(room)} for images${need}`;
  return [{ ...declared('no-room-for-release'), message }];
}

function poolFindings({ pool, shortage }: KeeperList): readonly Finding[] {
  if (shortage === undefined) return [];
  const users = shortage
    .flatMap((usage) => [
      { text: usage.volume, bytes: totalOf(usage) - usage.keptBytes, estimate: usage.estimate },
      { text: keptText(usage), bytes: usage.keptBytes, estimate: usage.estimate },
    ])
    .filter(({ bytes }) => bytes >= worthwhileBytes(pool))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, maxNamed)
    .map(({ text, bytes, estimate }) => `${text} (${estimate ? 'an estimated ' : ''}${formatBytes(bytes)})`);
  const [kept] = shortage
    .filter((usage) => usage.kept.length > 0 && usage.keptBytes >= worthwhileBytes(pool))
    .sort((a, b) => b.keptBytes - a.keptBytes);
  const left = `${formatBytes(pool.freeBytes)} of ${formatBytes(pool.bytes)} left`;
  const taken = users.length === 0 ? '' : `. The space is taken by ${users.join(', ')}`;
  const message = `The pool of the volumes has ${left} and cannot grow, so timed snapshots are paused${taken}`;
  const share = pool.freeBytes / pool.bytes;
  const finding = { ...declared('pool-full', { kept, isNearlyEmpty: share < emptyShare }), message };
  // It takes the place of `disk-full`, which has no delay.
  return [share < lowShare ? { ...finding, afterMs: 0 } : finding];
}

/** The project names the volume of an entry of `databases` without its version. */
function inProject(
  app: AppState | undefined,
  volume: string,
): { readonly volume: string; readonly isDatabase: boolean } {
  const processes = Object.entries((app && specOf(app, app.release))?.processes ?? {});
  const entry = processes.find(([, { database, volumes }]) => isEntry(database) && volumes[0] === volume)?.[0];
  const isDatabase = processes.some(([, each]) => engineNamed(each.database?.engine) && each.volumes.includes(volume));
  return { volume: entry ?? volume, isDatabase };
}

function limitFindings({ volumes }: KeeperList, state?: AppsState | null): readonly Finding[] {
  return Object.entries(volumes).flatMap(([title, { live, limitBytes }]): readonly Finding[] => {
    const bytes = live?.chargedBytes;
    if (bytes === undefined || limitBytes === null || bytes < nearShare * limitBytes) return [];
    // btrfs reserves more than a write needs, so writes fail a little before the limit.
    const isReached = limitBytes - bytes < Math.max(mebibyte, Math.min(0.02 * limitBytes, 32 * mebibyte));
    const [app = '', volume = ''] = title.split('/');
    const message = isReached
      ? `The volume ${title} has reached its limit of ${formatBytes(limitBytes)}, so writes fail`
      : `The volume ${title} has ${formatBytes(bytes)}, and writes fail at its limit of ${formatBytes(limitBytes)}`;
    return [
      {
        ...declared('volume-limit', { ...inProject(state?.apps[app], volume), isReached }),
        role: app,
        app,
        subject: title,
        message,
      },
    ];
  });
}

// Says that the routers continue to serve the static files that a release has removed.

import { counted } from '../../../base/quantities.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { Comparison } from '../../changes/compare.ts';
import { someOf } from '../../project/image/incomplete.ts';
import { keptRelease } from '../cluster/kept-release.ts';
import { privateUrls, withFolders } from '../cluster/private-urls.ts';

/** Null: the update removes no such file. */
export async function formerFilesNote(
  cluster: Pick<Cluster, 'get' | 'clock'>,
  app: string,
  [from, to]: readonly [number, number],
  removedStatic: Comparison['removedStatic'],
): Promise<string | null> {
  if (removedStatic === 0) return null;
  const stay = `from r${from} for an hour, for pages that are open in a browser.`;
  const [old, now] = await Promise.all([from, to].map((each) => keptRelease(cluster, app, each).catch(() => null)));
  if (removedStatic !== undefined) {
    const kept = old && withFolders(old, (path) => now?.static[path] === old.static[path]);
    const urls =
      kept && now
        ? await privateUrls(cluster, { number: from, release: kept }, { number: to, release: now }).catch(() => [])
        : [];
    const named = urls.length === 0 ? '' : ` ${someOf(urls)} ${urls.length === 1 ? 'looks' : 'look'} private.`;
    return `The routers still serve ${counted(removedStatic, 'removed file')} ${stay}${named} To end that now:  stellwerk apps purge ${app}`;
  }
  if (!old || !now) return null;
  // Version 0.4.0 also keeps the files of a path that gets another folder.
  const isPossible = Object.entries(old.static).some(
    ([path, folder]) => path in now.static && (old.image !== now.image || now.static[path] !== folder),
  );
  const end = `Hosts of version 0.5.0 can end that at once:  stellwerk apps purge ${app}`;
  return isPossible ? `If r${to} has removed static files, the routers still serve them ${stay} ${end}` : null;
}

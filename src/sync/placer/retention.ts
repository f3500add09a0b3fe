import { dirname } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { Share } from './config.ts';

export type KeepRules = Pick<Share, 'autoClean' | 'keepMinDirectories' | 'keepMaxDirectories' | 'keepRecent'>;

export interface Candidate {
  readonly path: string;
  /** Time of its newest ticket. */
  readonly time: number;
  /** What uses it or has used it; null: nothing. */
  readonly use: string | null;
  readonly isPlaced: boolean;
}

/**
 * The images that a node wants, with the reasons. Fetching and cleaning both use it, so that nothing is fetched only to
 * be removed. An image that has not arrived displaces no placed image, because it may never arrive.
 */
export function wantedImages(
  images: readonly Candidate[],
  rules: KeepRules,
  nowMs: number,
): ReadonlyMap<string, string> {
  const wanted = new Map<string, string>();
  for (const siblings of groupBy(images, ({ path }) => dirname(path)).values()) {
    const newestFirst = siblings.toSorted((a, b) => b.time - a.time || (a.path < b.path ? 1 : -1));
    for (const group of [newestFirst.filter(({ isPlaced }) => isPlaced), newestFirst]) {
      let kept = group.filter(({ use }) => use !== null).length;
      let recent = 0;
      for (const { path, time, use } of group) {
        if (use !== null) wanted.set(path, use);
        else if (nowMs - time < rules.keepRecent && recent++ < rules.keepMaxDirectories)
          wanted.set(path, 'keep-recent');
        else if (kept < rules.keepMinDirectories) wanted.set(path, 'keep-min-directories');
        else if (!rules.autoClean) wanted.set(path, 'auto-clean is false');
        else continue;
        if (use === null) kept += 1;
      }
    }
  }
  return wanted;
}

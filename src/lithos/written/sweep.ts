// Finds the folders of written files that no container needs.
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { entriesOf } from '../../base/folder-entries.ts';
import { isNoSpace } from '../../base/no-space.ts';
import { removeFile } from '../../base/replace-file.ts';
import { unusedKeptMs } from './api.ts';
import { isKeptFolder, leafOf, unusedMarkOf } from './places.ts';

export interface Sweep {
  readonly root: string;
  /** `name` is that of its container. */
  isNeeded(folder: string, name: string): boolean;
  readonly isShort: boolean;
  readonly nowMs: number;
}

/** A short disk gives up one discarded folder in each sweep, the oldest, because that may be enough. */
export function needlessFolders({ root, isNeeded, isShort, nowMs }: Sweep): readonly string[] {
  const unused = entriesOf(root).flatMap(({ name: sandbox }) =>
    entriesOf(join(root, sandbox)).flatMap(({ name }) => {
      const [folder, leaf] = [join(root, sandbox, name), leafOf(name)];
      if (leaf === undefined) return [];
      const isUsed = isNeeded(folder, `${sandbox}/${leaf}`);
      if (isUsed && isKeptFolder(folder)) removeFile(unusedMarkOf(folder));
      return isUsed ? [] : { folder, ageMs: isKeptFolder(folder) ? unusedAgeMs(folder, nowMs) : unusedKeptMs };
    }),
  );
  return unused
    .sort((a, b) => b.ageMs - a.ageMs)
    .filter(({ ageMs }, index) => ageMs >= unusedKeptMs || (isShort && index === 0))
    .map(({ folder }) => folder);
}

function unusedAgeMs(folder: string, nowMs: number): number {
  const stats = statSync(unusedMarkOf(folder), { throwIfNoEntry: false });
  if (stats !== undefined) return nowMs - stats.mtimeMs;
  try {
    writeFileSync(unusedMarkOf(folder), '');
  } catch (error) {
    // The sweep must still be able to free the disk.
    if (!isNoSpace(error)) throw error;
  }
  return 0;
}

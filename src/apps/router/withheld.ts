// nginx answers 404 for a static file that has the mark withheld/ID/URL-PATH. Marks need no reload.
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { LinkedFolder } from './static-files.ts';

/**
 * `found` has the private files by folder. A location keeps its marks until all its folders are searched, so that a start of
 * the agent publishes nothing.
 */
export function writeWithheld(
  root: string,
  folders: readonly LinkedFolder[],
  found: ReadonlyMap<string, readonly string[]>,
): void {
  for (const [id, all] of groupBy(folders, (each) => each.id)) {
    const wanted = new Set(
      all.flatMap(({ folder, path, isConfirmed }, at) =>
        (isConfirmed ? [] : (found.get(folder) ?? []))
          // nginx takes the file of the first folder that has it.
          .filter((file) => !all.slice(0, at).some((earlier) => existsSync(join(earlier.folder, file))))
          .map((file) => join(root, id, path, file)),
      ),
    );
    if (all.every(({ folder }) => found.has(folder))) removeOthers(join(root, id), wanted);
    for (const mark of wanted) {
      if (existsSync(mark)) continue;
      mkdirSync(dirname(mark), { recursive: true });
      writeFileSync(mark, '');
    }
  }
}

function removeOthers(folder: string, wanted: ReadonlySet<string>): void {
  if (!existsSync(folder)) return;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) removeOthers(path, wanted);
    else if (!wanted.has(path)) rmSync(path);
  }
  if (readdirSync(folder).length === 0) rmSync(folder, { recursive: true });
}

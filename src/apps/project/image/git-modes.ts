import { readFileSync } from 'node:fs';
import { modesOnlyInGit } from '../git.ts';
import type { Items } from './tree.ts';

/**
 * Restores what a checkout on Windows lacks: executable bits, and links, which git writes there as files that contain the
 * target. The paths of `items` are relative to `folder`.
 */
export function withGitModes(folder: string, items: Items): Items {
  const modes = modesOnlyInGit(folder);
  if (modes.size === 0) return items;
  return items.map(([path, item]) => {
    const mode = modes.get(path);
    if (item.kind !== 'file' || mode === undefined) return [path, item];
    if (mode === 'executable') return [path, { ...item, isExecutable: true }];
    return [path, { kind: 'link', target: readFileSync(Buffer.from(String(item.content), 'latin1'), 'latin1') }];
  });
}

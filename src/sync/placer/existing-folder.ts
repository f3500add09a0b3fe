import { closeSync, constants } from 'node:fs';
import { listedEntries } from '../../native/listing.ts';
import { listTree } from '../../native/sync.ts';
import { openFolder } from '../image/files.ts';
import type { Entry } from '../image/index-text.ts';
import { wrongChunks } from './incoming.ts';

/**
 * Whether a folder that sync has not placed has the names, links and file contents of an index. Such folders come from
 * ciruela or rsync, so modes, owners and times may differ.
 */
export async function hasContent(folder: string, entries: readonly Entry[]): Promise<boolean> {
  const found = listedEntries(listTree(folder));
  if (found.length !== entries.length) return false;
  const types = { folder: constants.S_IFDIR, file: constants.S_IFREG, link: constants.S_IFLNK };
  for (const [index, entry] of entries.entries()) {
    const { path, mode, size, target } = found[index]!;
    // Only releases have hard links, and no other program places these.
    if (entry.kind === 'hard-link') return false;
    if (path !== entry.path || (mode & constants.S_IFMT) !== types[entry.kind]) return false;
    if (entry.kind === 'link' && target !== entry.target) return false;
    if (entry.kind === 'file' && size !== entry.size) return false;
  }
  const root = openFolder(folder);
  const files = entries.filter((entry) => entry.kind === 'file');
  return (await wrongChunks(() => root, files).finally(() => closeSync(root))).size === 0;
}

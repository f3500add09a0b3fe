// What git has said about a checkout. The cluster's builder gets this record instead of the repository.
import { existsSync, readFileSync } from 'node:fs';
import { toBytes } from '../../base/byte-text.ts';
import { dirname, join, relative } from '../../base/local-path.ts';
import type { Lineage } from '../model/api.ts';
import type { Release } from '../model/release.ts';

/** Paths are in bytes (latin1), and relative to the folder that has `.git`. They change less often than the commit. */
export interface RecordedFiles {
  readonly tracked: readonly string[];
  readonly untracked: readonly string[];
  /** A folder stands for its whole content. */
  readonly ignored: readonly string[];
}

export interface RecordedCommit extends Pick<Release, 'commit' | 'note'> {
  readonly changed: readonly { readonly path: string; readonly isTracked: boolean }[];
  readonly firstCommits: readonly string[] | null;
  readonly lineage: Lineage | null;
  /** To the commit that served when the record was made, and to recent ancestors, whose builds may have been queued. */
  readonly distances: Readonly<Record<string, { readonly ahead: number; readonly behind: number } | null>>;
}

export const recordNames = { files: '.git/stellwerk-files.json', commit: '.git/stellwerk-commit.json' } as const;

export interface RecordedCheckout extends RecordedCommit {
  readonly top: string;
  /** Those below the folder, relative to it. */
  below(list: keyof RecordedFiles): readonly string[];
  /** An empty name is the folder itself. */
  isIgnored(name: string): boolean;
}

/** Null: the folder is in a real repository, or in none. */
export function recordedCheckout(folder: string): RecordedCheckout | null {
  let top = folder;
  while (!existsSync(join(top, '.git')) && top !== dirname(top)) top = dirname(top);
  if (!existsSync(join(top, recordNames.commit))) return null;
  const read = <T>(name: string): T => JSON.parse(readFileSync(join(top, name), 'utf8'));
  const listOf = (list: keyof RecordedFiles): readonly string[] => read<RecordedFiles>(recordNames.files)[list];
  const prefix = toBytes(`${relative(top, folder)}/`);
  return {
    ...read<RecordedCommit>(recordNames.commit),
    top,
    below: (list) => listOf(list).flatMap((path) => (path.startsWith(prefix) ? path.slice(prefix.length) : [])),
    isIgnored: (name) => listOf('ignored').some((path) => `${prefix}${toBytes(name)}/`.startsWith(`${path}/`)),
  };
}

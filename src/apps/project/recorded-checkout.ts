// What git has said about a checkout. The cluster's builder gets this record instead of the repository.
import { existsSync, readFileSync } from 'node:fs';
import { toBytes } from '../../base/byte-text.ts';
import { dirname, join, relative } from '../../base/local-path.ts';
import { parse } from '../../base/schema.ts';
import { type RecordedCommit, type RecordedFiles, recordedCommitSchema, recordedFilesSchema } from './stored.ts';

export type { RecordedCommit, RecordedFiles };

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
  const read = (name: string): unknown => JSON.parse(readFileSync(join(top, name), 'utf8'));
  let files: RecordedFiles | undefined;
  const listOf = (list: keyof RecordedFiles): readonly string[] => {
    files ??= parse(recordedFilesSchema, read(recordNames.files));
    return files[list];
  };
  const prefix = toBytes(`${relative(top, folder)}/`);
  return {
    ...parse(recordedCommitSchema, read(recordNames.commit)),
    top,
    below: (list) => listOf(list).flatMap((path) => (path.startsWith(prefix) ? path.slice(prefix.length) : [])),
    isIgnored: (name) => listOf('ignored').some((path) => `${prefix}${toBytes(name)}/`.startsWith(`${path}/`)),
  };
}

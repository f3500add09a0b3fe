import { existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { localFiles, mainFiles } from './project.ts';

export interface FoundProject {
  /** Absolute folder; null: there is no project. */
  readonly root: string | null;
  /** The entries of `mainFiles` and `localFiles` that exist. */
  readonly files: readonly string[];
  /** Files found during the search whose names look misspelled. */
  readonly typos: readonly string[];
}

/** Searches for a project in `from` and its parent folders. */
export function findProject(from: string): FoundProject {
  const typos: string[] = [];
  for (let folder = from; ; folder = dirname(folder)) {
    const typo = join(folder, 'vagga.yml');
    if (existsSync(typo)) typos.push(typo);
    const files = [...mainFiles, ...localFiles].filter((file) => isFile(join(folder, file)));
    if (files.length > 0) return { root: folder, files, typos };
    if (folder === dirname(folder)) return { root: null, files: [], typos };
  }
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
}

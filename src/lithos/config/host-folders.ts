import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { ConfigProblem } from '../../config/problem.ts';
import { makeProblem } from '../../config/yaml-source.ts';
import type { MasterConfig } from './master-config.ts';

/** Folders that a tree creates at startup if they are missing. */
export function foldersOf(master: MasterConfig): readonly (readonly [key: string, path: string])[] {
  const { runtimeDir, stateDir, logDir, stdioLogDir, configLogDir } = master;
  return [
    ['runtime-dir', runtimeDir],
    ['state-dir', stateDir],
    ['default-log-dir', logDir],
    ['stdio-log-dir', stdioLogDir],
    ...(configLogDir === null ? [] : [['config-log-dir', configLogDir] as const]),
  ];
}

/** Finds problems in the host's file system that would prevent a tree with this master config from starting. */
export function folderProblems(master: MasterConfig): readonly ConfigProblem[] {
  const at = (key: string, message: string): ConfigProblem => makeProblem(master.path, null, key, message);
  const problems = foldersOf(master).flatMap(([key, path]) => {
    const file = fileOnTheWay(path);
    return file === null ? [] : [at(key, `${file} is not a folder`)];
  });
  const { devfsDir } = master;
  if (devfsDir !== null && !existsSync(devfsDir)) {
    problems.push(at('devfs-dir', `${devfsDir} is not there; lithos mkdev ${devfsDir} makes it`));
  }
  return problems;
}

/** Returns the longest existing prefix of a path if it is not a folder. */
function fileOnTheWay(path: string): string | null {
  for (let at = path; ; at = dirname(at)) {
    try {
      return statSync(at).isDirectory() ? null : at;
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (at === dirname(at) || (code !== 'ENOENT' && code !== 'ENOTDIR')) return null;
    }
  }
}

// Builds a Manifest from validated keys. It knows no file format.
import type { ConfigProblem } from '../../../config/problem.ts';
import { namesOf } from './declaration.ts';
import { appKeys, type ManifestKeys, processKeys } from './keys.ts';
import { type Declared, errorOf, has, isPathOf, type Manifest, only } from './manifest.ts';
import { type Mistake, mistakesOf } from './rules.ts';

/** Locates a key of the manifest, such as `processes.db.memory`, in the file that the user wrote. */
export type ProblemAt = (path: string, message: string) => ConfigProblem;

/** At the top level, these keys belong to `web`. */
export const webKeys = namesOf(processKeys).filter((name) => !(name in appKeys));

/** Throws a ManifestError with all mistakes. */
export function assembleManifest(keys: ManifestKeys, problemAt: ProblemAt): Manifest {
  const top = webKeys.filter((name) => has(keys, name));
  const own = keys.processes?.get('web') ?? {};
  const web: Declared = {
    name: 'web',
    keys: { ...own, ...only(keys, top) },
    pathOf: (key) => (keys.processes === null || isPathOf(key, top) ? key : `processes.web.${key}`),
  };
  const others = [...(keys.processes ?? [])].filter(([name]) => name !== 'web');
  const hasWeb = keys.processes === null || keys.processes.has('web') || top.length > 0;
  const manifest: Manifest = {
    keys,
    processes: [...(hasWeb ? [web] : []), ...others.map(([name, its]) => declared('processes', name, its))],
    jobs: [...(keys.jobs ?? [])].map(([name, its]) => ({ ...declared('jobs', name, its), at: its.at })),
    originOf(path) {
      const { file, line } = problemAt(path, '');
      return `${file}:${line}`;
    },
    errorAt: (path, message) => errorOf([problemAt(path, message)]),
  };
  const mistakes = [
    ...top.filter((key) => has(own, key)).map((key): Mistake => [key, 'processes.web has this key too; remove one']),
    ...mistakesOf(manifest),
  ];
  if (mistakes.length > 0) throw errorOf(mistakes.map(([path, message]) => problemAt(path, message)));
  return manifest;
}

function declared(section: string, name: string, keys: Declared['keys']): Declared {
  return { name, keys, pathOf: (key) => `${section}.${name}.${key}` };
}

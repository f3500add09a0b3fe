import { deserialize, serialize } from 'node:v8';
import type { BuildJob, BuildState } from '../job.ts';

// Stores the build state with each layer. Paths are converted to a form that is valid in every project that shares it.

type Source =
  | { readonly of: 'cache'; readonly path: string }
  | { readonly of: 'built'; readonly container: string; readonly path: string };

interface Packed {
  readonly state: Omit<BuildState, 'binds'>;
  readonly binds: readonly (readonly [string, Source, boolean])[];
}

/** Returns null if the state contains a path specific to this project. */
export function packState(job: BuildJob, { binds, ...state }: BuildState): string | null {
  const packed: [string, Source, boolean][] = [];
  for (const [target, { source, readonly }] of binds) {
    const portable = portableSource(job, source);
    if (portable === null) return null;
    packed.push([target, portable, readonly]);
  }
  // Fields added to the state later may contain paths. Skipping the layer is safer than storing a wrong path.
  if (mentions(state, [job.root, job.project, job.cache])) return null;
  return serialize({ state, binds: packed } satisfies Packed).toString('base64');
}

function mentions(value: unknown, paths: readonly string[]): boolean {
  if (typeof value === 'string') return paths.some((path) => value.includes(path));
  if (value instanceof Map || value instanceof Set) return [...value].some((each) => mentions(each, paths));
  if (typeof value !== 'object' || value === null) return false;
  return Object.values(value).some((each) => mentions(each, paths));
}

/** Returns null if the state mounts a container that is not built for this job. */
export function unpackState(job: BuildJob, text: string): BuildState | null {
  const { state, binds } = deserialize(Buffer.from(text, 'base64')) as Packed;
  const found = new Map<string, { source: string; readonly: boolean }>();
  for (const [target, source, readonly] of binds) {
    const folder = source.of === 'cache' ? job.cache : job.built.get(source.container);
    if (folder === undefined) return null;
    found.set(target, { source: folder + source.path, readonly });
  }
  return { ...state, binds: found };
}

function portableSource(job: BuildJob, source: string): Source | null {
  const below = (folder: string): string | null =>
    source === folder || source.startsWith(`${folder}/`) ? source.slice(folder.length) : null;
  for (const [container, folder] of job.built) {
    const path = below(folder);
    if (path !== null) return { of: 'built', container, path };
  }
  const path = below(job.cache);
  return path === null ? null : { of: 'cache', path };
}

// Collects what a step reads besides its root, and what of it belongs in the cache key.
import { join } from 'node:path';
import { proxyVariables } from '../../run/environment.ts';
import { lockFile } from '../../store/lock.ts';
import type { Copy, CopySource, Origin, Root, RunMount, Step } from '../plan.ts';
import type { BuildRequest } from '../request.ts';
import { digestOfMatches } from './digests.ts';
import type { Layers, Top } from './layers.ts';
import { type PathSelector, select } from './select.ts';
import type { Input } from './tasks.ts';

export interface Surroundings {
  readonly request: BuildRequest;
  readonly layers: Layers;
  rootOf(root: Root): Promise<Top>;
}

export interface StepInput {
  /** Identifies the input without reading another root. */
  readonly name: unknown;
  /** Identifies its content. Absent: `name` does. */
  digest?(): Promise<string>;
  /** Identifies the lock that `open` waits for. */
  readonly lock?: string;
  /** Called only if the step runs. */
  open(): Promise<OpenInput>;
}

export interface OpenInput {
  readonly input: Input;
  close?(): Promise<void>;
}

function fixed(name: unknown, input: Input): StepInput {
  return { name, open: async () => ({ input }) };
}

export function inputsOf({ action }: Step, around: Surroundings): Promise<readonly StepInput[]> {
  if (action.kind === 'copy') return Promise.all(action.sources.map((source) => ofSource(action, source, around)));
  return Promise.all(action.kind === 'run' ? action.mounts.map((mount) => ofMount(mount, around)) : []);
}

async function ofSource({ from, excludes }: Copy, source: CopySource, around: Surroundings): Promise<StepInput> {
  if (source.kind === 'path') return ofFiles(from, { pattern: source.pattern, excludes }, around);
  if (source.kind === 'text') return fixed(null, { kind: 'none' });
  const { url, sha256 } = source;
  const download = async (): Promise<{ readonly path: string; readonly sum: string }> => {
    const { fetchTo, sumOf } = await import('../../build/download.ts');
    const path = around.layers.scratchFile();
    await fetchTo(url, path, proxyVariables(around.request.env));
    const sum = await sumOf(path);
    if (sha256 !== null && sum !== sha256)
      throw new Error(`${url} has the checksum sha256:${sum}, not sha256:${sha256}`);
    return { path, sum };
  };
  if (sha256 !== null)
    return { name: sha256, open: async () => ({ input: { kind: 'host', path: (await download()).path } }) };
  // Without a checksum, only the content tells whether the file has changed.
  const { path, sum } = await download();
  return fixed(sum, { kind: 'host', path });
}

async function ofFiles(
  from: Origin,
  files: Omit<PathSelector, 'ignore'>,
  { request, layers, rootOf }: Surroundings,
): Promise<StepInput> {
  const memory = layers.memoryOf([request.context, request.file, from.kind === 'image' ? from.name : from, files]);
  if (from.kind === 'context') {
    const root = request.context;
    const matches = select(root, { ...files, ignore: request.ignore });
    request.onRead?.(matches.flatMap(({ entries }) => entries.map(({ path }) => path)));
    return fixed(digestOfMatches(root, matches, false, memory), { kind: 'context', root, matches });
  }
  const top = await rootOf(from);
  const [lowers, wanted] = [layers.lowersOf(top), { ...files, ignore: '' }];
  return {
    ...fixed({ top }, { kind: 'root', lowers, wanted }),
    digest: () => layers.worker.ask('digest', { lowers, wanted, memory }),
  };
}

async function ofMount(mount: RunMount, around: Surroundings): Promise<StepInput> {
  switch (mount.kind) {
    case 'bind':
      return ofFiles(mount.from, { pattern: literally(mount.source), excludes: [] }, around);
    case 'cache':
      return { name: null, lock: mount.id, open: () => openCache(mount, around) };
    case 'secret':
      return { name: null, open: async () => ({ input: secretOf(mount, around.request) }) };
    case 'tmpfs':
      return fixed(null, { kind: 'none' });
    default:
      return mount satisfies never;
  }
}

/** The source of a mount is a path, not a pattern. */
function literally(path: string): string {
  return path.replace(/[*?[]/g, '[$&]');
}

function secretOf({ id, isRequired }: RunMount & { kind: 'secret' }, { secrets }: BuildRequest): Input {
  const value = secrets.get(id);
  if (value !== undefined) return { kind: 'secret', value: Buffer.from(value).toString('base64') };
  if (isRequired) throw new Error(`the build secret ${id} is not given`);
  return { kind: 'none' };
}

/** A cache mount is a layer that changes, so the size limit and the commands for layers apply to it. */
async function openCache(mount: RunMount & { kind: 'cache' }, { layers, rootOf }: Surroundings): Promise<OpenInput> {
  const { id, uid, gid, mode, from, source, sharing } = mount;
  const seed = from && (await rootOf(from));
  const key = layers.keyOf(null, { cache: id, uid, gid, mode, seed, source });
  const first = from && {
    lowers: layers.lowersOf(seed),
    wanted: { pattern: literally(source), ignore: '', excludes: [] },
  };
  const name =
    (await layers.find(key)) ??
    (await layers.make(key, null, false, ({ folder }) =>
      layers.worker.ask('makeCache', { folder, uid, gid, mode, first }),
    ));
  const folder = layers.folderOf(name);
  // A private cache would need a copy for each concurrent step. Waiting has the same result.
  const lock = sharing === 'shared' ? null : await lockFile(join(folder, 'lock'), true, () => {});
  if (lock?.kind === 'failed') throw new Error(lock.problem);
  return {
    input: { kind: 'host', path: join(folder, 'fs', 'cache') },
    async close() {
      if (lock?.kind === 'locked') lock.release();
      await layers.measureAgain(name);
    },
  };
}

import { lstat, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { VolumeSizes } from '../tree/status.ts';
import { folderNames } from './folders.ts';

const measureEveryMs = 60_000;
/** Small volumes are measured within this time, so the first answer has their sizes. */
const patienceMs = 100;

/** Containers change the files meanwhile, so whatever cannot be read counts as empty. */
async function bytesOf(path: string): Promise<number> {
  const stats = await lstat(path).catch(() => null);
  let bytes = (stats?.blocks ?? 0) * 512;
  for (const name of stats?.isDirectory() ? await readdir(path).catch(() => []) : [])
    bytes += await bytesOf(join(path, name));
  return bytes;
}

/** The returned function takes `volumes-dir` by sandbox. It answers soon, and measures in the background. */
export function volumeMeter(): (dirs: ReadonlyMap<string, string>) => Promise<VolumeSizes> {
  const known = new Map<string, { bytes: number | null; dueMs: number }>();
  async function measure(path: string): Promise<void> {
    const entry = known.get(path) ?? { bytes: null, dueMs: 0 };
    if (performance.now() < entry.dueMs) return;
    known.set(path, entry);
    entry.dueMs = Number.POSITIVE_INFINITY;
    entry.bytes = await bytesOf(path);
    entry.dueMs = performance.now() + measureEveryMs;
  }
  return async (dirs) => {
    const found = [...dirs].map(([sandbox, dir]) => ({ sandbox, dir, names: folderNames(dir) }));
    const paths = new Set(found.flatMap(({ dir, names }) => names.map((name) => join(dir, name))));
    for (const path of known.keys()) if (!paths.has(path)) known.delete(path);
    await Promise.race([Promise.all([...paths].map(measure)), sleep(patienceMs)]);
    const sizes: Record<string, Record<string, number>> = {};
    for (const { sandbox, dir, names } of found) {
      for (const name of names) {
        const bytes = known.get(join(dir, name))?.bytes ?? null;
        if (bytes !== null) sizes[sandbox] = { ...sizes[sandbox], [name]: bytes };
      }
    }
    return sizes;
  };
}

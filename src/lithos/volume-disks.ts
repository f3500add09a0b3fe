// Measures how full the file systems with volumes are. Only the tree sees them as containers do: the agent has its own
// mount namespace, and its scan knows neither tmpfs nor the quota of a folder.
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { VolumeDisk } from './status.ts';

/** As often as the scan of the agent measures file systems. */
const measureEveryMs = 10_000;

/** `dirs` has `volumes-dir` by sandbox. Folders that cannot be read are left out. */
export async function measureDisks(dirs: ReadonlyMap<string, string>): Promise<readonly VolumeDisk[]> {
  const disks = new Map<string, VolumeDisk>();
  for (const [sandbox, dir] of dirs) {
    const names = (await readdir(dir).catch(() => [])).filter((name) => !name.startsWith('.')).sort();
    for (const name of names) {
      const found = await measure(join(dir, name)).catch(() => null);
      if (found === null) continue;
      const { volumes = [], ...first } = disks.get(found.key) ?? found.disk;
      disks.set(found.key, { ...first, volumes: [...volumes, `${sandbox}/${name}`] });
    }
  }
  return [...disks.values()];
}

async function measure(path: string): Promise<{ readonly key: string; readonly disk: VolumeDisk } | null> {
  const stats = await stat(path);
  if (!stats.isDirectory()) return null;
  const { bsize, blocks, bavail, files, ffree } = await statfs(path);
  return {
    // A folder with a project quota has the device of its disk, but another size.
    key: `${stats.dev} ${blocks}`,
    disk: { path, volumes: [], bytes: blocks * bsize, freeBytes: bavail * bsize, inodes: files, freeInodes: ffree },
  };
}

/** The returned function answers at once and measures in the background, so a disk that hangs blocks nothing. */
export function diskMeter(dirs: () => ReadonlyMap<string, string>): () => readonly VolumeDisk[] {
  let known: readonly VolumeDisk[] = [];
  let dueMs = 0;
  return () => {
    if (performance.now() < dueMs) return known;
    dueMs = Number.POSITIVE_INFINITY;
    void measureDisks(dirs()).then((disks) => {
      known = disks;
      dueMs = performance.now() + measureEveryMs;
    });
    return known;
  };
}

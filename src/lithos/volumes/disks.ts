// Measures how full the file systems with volumes are. Only the tree sees them as containers do: the agent has its own
// mount namespace, and its scan knows neither tmpfs nor the quota of a folder.
import { readdir, stat, statfs } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { LoadedConfigs } from '../config/load-desired.ts';
import type { VolumeDisk } from '../tree/status.ts';
import { isVolumeFolder, volumesDirs } from './folders.ts';
import { btrfsMagic } from './pool.ts';

/** As often as the scan of the agent measures file systems. */
const measureEveryMs = 10_000;

export interface VolumePlaces {
  /** The folders in which patterns create the `volumes-dir` of their sandboxes. */
  readonly tops: readonly string[];
  /** `volumes-dir` by sandbox. */
  readonly dirs: ReadonlyMap<string, string>;
}

/** A disk may be mounted at any level. Folders that cannot be read are left out. */
export async function measureDisks({ tops, dirs }: VolumePlaces): Promise<readonly VolumeDisk[]> {
  const disks = new Map<string, VolumeDisk>();
  const add = async (path: string, ...volumes: readonly string[]): Promise<void> => {
    const found = await measure(path).catch(() => null);
    if (found === null) return;
    const first = disks.get(found.key) ?? found.disk;
    disks.set(found.key, { ...first, volumes: [...first.volumes, ...volumes] });
  };
  const namesIn = new Map<string, ReadonlySet<string> | null>();
  for (const top of tops) {
    await add(top);
    namesIn.set(
      top,
      await readdir(top).then(
        (names) => new Set(names),
        () => null,
      ),
    );
  }
  for (const [sandbox, dir] of dirs) {
    // Most apps have no folder, and each question about one would wake two threads.
    if (namesIn.get(dirname(dir))?.has(basename(dir)) === false) continue;
    await add(dir);
    const entries = await readdir(dir, { withFileTypes: true }).catch(() => []);
    const names = entries.filter(isVolumeFolder).map(({ name }) => name);
    for (const name of names.sort()) await add(join(dir, name), `${sandbox}/${name}`);
  }
  return [...disks.values()];
}

export function volumePlaces(configs: LoadedConfigs): VolumePlaces {
  const tops = [...configs.patterns.values()].flatMap(({ volumesDir }) => (volumesDir ? dirname(volumesDir) : []));
  return { tops, dirs: volumesDirs(configs) };
}

async function measure(path: string): Promise<{ readonly key: string; readonly disk: VolumeDisk }> {
  const stats = await stat(path);
  const { type, bsize, blocks, bavail, files, ffree } = await statfs(path);
  return {
    // A folder with a project quota has the device of its disk, but another size.
    // Each subvolume of btrfs has its own device number.
    key: `${type >>> 0 === btrfsMagic ? 'btrfs' : stats.dev} ${blocks}`,
    disk: { path, volumes: [], bytes: blocks * bsize, freeBytes: bavail * bsize, inodes: files, freeInodes: ffree },
  };
}

/** The returned function answers at once and measures in the background, one folder at a time. */
export function diskMeter(places: () => VolumePlaces): () => readonly VolumeDisk[] {
  let known: readonly VolumeDisk[] = [];
  let dueMs = 0;
  return () => {
    if (performance.now() < dueMs) return known;
    dueMs = Number.POSITIVE_INFINITY;
    void measureDisks(places()).then((disks) => {
      known = disks;
      dueMs = performance.now() + measureEveryMs;
    });
    return known;
  };
}

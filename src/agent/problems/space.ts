import { appOfSandbox } from '../../apps/model/names.ts';
import type { KeeperList } from '../../apps/storage/model/keeper-api.ts';
import { durationInWords } from '../../base/durations.ts';
import { formatBytes } from '../../base/quantities.ts';
import type { SeriesSource } from '../../cantal/query/source.ts';
import { isBelow } from '../../config/paths.ts';
import { diskFolder as builderDisk } from '../../features/builder/model/places.ts';
import type { VolumeDisk } from '../../lithos/tree/status.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts, Space } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** The trend is computed only below this share, so that a short burst on an empty disk is no alarm. */
const trendShare = 0.15;
export const lowShare = 0.05;
export const emptyShare = 0.02;
/** On a very large disk, a small share is still enough. */
const plentyBytes = 100 * 1024 ** 3;
const minTrendMs = 600_000;
const soonMs = { memory: 3_600_000, disk: 24 * 3_600_000, inodes: 24 * 3_600_000 } as const;

export function spaceFindings({ spaces, apps }: Pick<NodeFacts, 'spaces' | 'apps'>): readonly Finding[] {
  return spaces.flatMap((space) => {
    // The builder's disk is a cache, which makes its own room.
    if (isFullPool(space, apps?.kept) || space.mount === builderDisk) return [];
    const { what, mount, free, all, shrinkPerMs, volumes = [] } = space;
    const share = free / all;
    const leftMs = shrinkPerMs === null ? Number.POSITIVE_INFINITY : free / shrinkPerMs;
    const isLow = share < lowShare && (what !== 'disk' || free < plentyBytes);
    if (!isLow && leftMs > soonMs[what]) return [];
    const left = `${what === 'inodes' ? free : formatBytes(free)} of ${what === 'inodes' ? all : formatBytes(all)} left`;
    const until = leftMs <= soonMs[what] ? `, full in about ${durationInWords(leftMs)}` : '';
    const isNearlyEmpty = isLow && share < emptyShare;
    return [
      {
        ...(what === 'memory'
          ? declared('memory-low', { isNearlyEmpty })
          : declared('disk-full', { isNearlyEmpty, hasVolumes: volumes.length > 0 })),
        subject: `${what} ${mount}`,
        message: `${names[what]}${mount === '' ? '' : ` on ${mount}`} run${what === 'inodes' ? '' : 's'} out: ${left}${until}${volumesText(volumes)}`,
        file: mount === '' ? null : mount,
      },
    ];
  });
}

/** `pool-full` reports such a file system, and knows what takes its space. */
function isFullPool({ what, all, volumes }: Space, kept: KeeperList | null | undefined): boolean {
  return kept?.shortage !== undefined && what === 'disk' && volumes !== undefined && all === kept.pool.bytes;
}

const names = { memory: 'Memory', disk: 'Disk space', inodes: 'Inodes' } as const;

const maxNamedVolumes = 3;

function volumesText(volumes: readonly string[]): string {
  if (volumes.length === 0) return '';
  const named = volumes.slice(0, maxNamedVolumes).map((name) => appOfSandbox(name) ?? name);
  const more = volumes.length > named.length ? ` and ${volumes.length - named.length} more` : '';
  return `. It has the volume${volumes.length === 1 ? '' : 's'} ${named.join(', ')}${more}`;
}

/** Names the volumes of each scanned file system, and adds the disks of volumes that the scan does not know. */
export function withVolumes(scanned: readonly Space[], disks: readonly VolumeDisk[]): readonly Space[] {
  const spaces = [...scanned];
  for (const { path, volumes, bytes, freeBytes, inodes, freeInodes } of disks) {
    const [nearest] = scanned
      .filter(({ what, mount }) => what === 'disk' && isBelow(path, mount))
      .sort((a, b) => b.mount.length - a.mount.length);
    if (nearest?.all === bytes) {
      for (const [index, space] of spaces.entries())
        if (space.mount === nearest.mount)
          spaces[index] = { ...space, volumes: [...(space.volumes ?? []), ...volumes] };
      continue;
    }
    const common = { mount: path, volumes, shrinkPerMs: null };
    if (bytes > 0) spaces.push({ ...common, what: 'disk', free: freeBytes, all: bytes });
    if (inodes > 0) spaces.push({ ...common, what: 'inodes', free: freeInodes, all: inodes });
  }
  return spaces;
}

/** Reads few series, and their history only where little is left. */
export function readSpaces(source: SeriesSource): readonly Space[] {
  const { index, scanTimes } = source;
  const spaces: Space[] = [];
  const add = (what: Space['what'], mount: string, freeId: number | undefined, allId: number | undefined): void => {
    const free = newest(source, freeId);
    const all = newest(source, allId);
    if (free === null || all === null || all <= 0 || freeId === undefined) return;
    const shrinkPerMs = free / all < trendShare ? trend(source.floats(freeId, scanTimes.length), scanTimes) : null;
    spaces.push({ what, mount, free, all, shrinkPerMs });
  };
  const idOf = (metric: string, mount: string): number | undefined =>
    index.withLabel('metric', metric).find((id) => (index.labels(id)?.mount ?? '') === mount);
  add('memory', '', idOf('memory.MemAvailable', ''), idOf('memory.MemTotal', ''));
  for (const id of index.withLabel('metric', 'fs.avail')) {
    const { mount } = index.labels(id) ?? {};
    if (mount !== undefined) add('disk', mount, id, idOf('fs.size', mount));
  }
  for (const id of index.withLabel('metric', 'fs.files_free')) {
    const { mount } = index.labels(id) ?? {};
    if (mount !== undefined) add('inodes', mount, id, idOf('fs.files', mount));
  }
  return spaces;
}

/** Not every scan reads the file systems. */
const newestScans = 10;

function newest(source: SeriesSource, id: number | undefined): number | null {
  if (id === undefined) return null;
  const found = source.history(id, newestScans).find((sample) => sample !== null);
  return found === undefined || found === null ? null : Number(found);
}

/** Both lists are newest first. */
export function trend(values: Float64Array | null, times: readonly number[]): number | null {
  if (values === null) return null;
  const first = values.findIndex((value) => !Number.isNaN(value));
  const last = values.findLastIndex((value) => !Number.isNaN(value));
  const ms = (times[first] ?? 0) - (times[last] ?? 0);
  const by = (values[last] ?? 0) - (values[first] ?? 0);
  return first < 0 || ms < minTrendMs || by <= 0 ? null : by / ms;
}

import type { Labels } from './dataset.ts';

/** A processor's number: the series of a host without it is the total of those with it. */
const part = 'cpu';

/**
 * Metrics that a sum of processor times must not add, by the metric that must be a member too. Linux counts the time of
 * guests in `user` and `nice` as well. Context switches and forks are not times, but have names of the same form.
 */
const notAdded: ReadonlyMap<string | undefined, string> = new Map([
  ['cpu.guest', 'cpu.user'],
  ['cpu.guest_nice', 'cpu.nice'],
  ['cpu.ctxt', 'cpu.user'],
  ['cpu.forks', 'cpu.user'],
]);

/** What a sum is made of: parts count where their total is not among the members too. */
export function withoutParts<T extends { readonly key: Labels }>(members: readonly T[]): readonly T[] {
  return withoutProcessors(withoutStacked(withoutOthers(members)));
}

/** LVM, encryption, RAID and caches: their requests are counted again on the disks below. */
const stacked = /^(?:dm-|md|bcache|drbd)\d/;
/** `sda1`, `nvme0n1p1`, `mmcblk0p1`. */
const partition = /^(?:((?:[shv]|xv)d[a-z]+)\d+|(.+\d)p\d+)$/;

function withoutStacked<T extends { readonly key: Labels }>(members: readonly T[]): readonly T[] {
  const isOfDisk = ({ key }: T): boolean => key.device !== undefined && key.metric?.startsWith('disk.') === true;
  if (!members.some(isOfDisk)) return members;
  const devices = new Set(members.filter(isOfDisk).map(({ key }) => key.device ?? ''));
  const hasDisk = [...devices].some((device) => !stacked.test(device));
  return members.filter((member) => {
    if (!isOfDisk(member)) return true;
    const [, disk, numbered] = partition.exec(member.key.device ?? '') ?? [];
    if (devices.has(disk ?? numbered ?? '')) return false;
    return !(hasDisk && stacked.test(member.key.device ?? ''));
  });
}

function withoutOthers<T extends { readonly key: Labels }>(members: readonly T[]): readonly T[] {
  if (!members.some(({ key }) => notAdded.has(key.metric))) return members;
  const metrics = new Set(members.map(({ key }) => key.metric));
  return members.filter(({ key }) => !metrics.has(notAdded.get(key.metric) ?? ''));
}

function withoutProcessors<T extends { readonly key: Labels }>(members: readonly T[]): readonly T[] {
  if (!members.some(({ key }) => Object.hasOwn(key, part))) return members;
  const totals = new Set(members.flatMap(({ key }) => (Object.hasOwn(key, part) ? [] : [nameOf(key)])));
  return members.filter(({ key }) => !Object.hasOwn(key, part) || !totals.has(nameOf(key)));
}

function nameOf(key: Labels): string {
  return JSON.stringify(
    Object.entries(key)
      .filter(([label]) => label !== part)
      .sort(([a], [b]) => (a < b ? -1 : 1)),
  );
}

// Creates a pool, and moves the volumes that exist into it. Until `ROOT.pool/switching` is written, nothing but the new
// file system has changed. From then on, `completeSwitch` can finish the work, also at the next boot.
import { randomUUID } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { spareBytes } from '../../../base/disk-budget.ts';
import { parseJson } from '../../../base/json.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import { parse } from '../../../base/schema.ts';
import { mountsBelowFolder } from '../../../lithos/volumes/folders.ts';
import { plainFolderOf, poolFolderOf, snapshotsName, unmountedName } from '../../../lithos/volumes/pool.ts';
import { inspectFolder, inspectVolume, readVolumeRecord, writeVolumeRecord } from '../../../lithos/volumes/record.ts';
import { KeeperError } from '../model/keeper-api.ts';
import { createSubvolume, mountOf } from './btrfs.ts';
import {
  isPoolMounted,
  missingPrograms,
  mountFileSystem,
  mountPool,
  type PoolSettings,
  poolFileOf,
  readPoolSettings,
  spaceOf,
  unmountFileSystem,
  writePoolSettings,
} from './pool.ts';
import { copyFiles, run, syncDisk } from './programs.ts';
import { firstPoolBytes } from './space.ts';
import { volumesBelow } from './store.ts';
import { switchJournalSchema } from './stored.ts';

export interface PoolWish {
  readonly device?: string | undefined;
  /** Of a pool file, in addition to the files that exist. */
  readonly bytes?: number;
  readonly maxBytes?: number;
  /** Volumes that stay on the host's own file system, besides those whose record says so. */
  readonly plain?: readonly string[];
}

/** On these, the blocks of a preallocated file are overwritten in place, so a full disk cannot fail a write. */
const preallocating = ['ext4', 'xfs', 'tmpfs'];

const markerText = 'The volumes are in a pool that is not mounted. Run "stellwerk pool mount".\n';

export function formerFolderOf(root: string): string {
  return join(poolFolderOf(root), 'before');
}

function plainVolumes(root: string, wish: PoolWish): readonly string[] {
  return volumesBelow(root).filter((volume) => {
    const record = readVolumeRecord(join(root, volume));
    return wish.plain?.includes(volume) || (record !== 'unreadable' && record?.plain);
  });
}

async function neededBytes(root: string, wish: PoolWish): Promise<number> {
  const excluded = plainVolumes(root, wish).map((volume) => `--exclude=${join(root, volume)}`);
  // Running programs delete files meanwhile, which du(1) reports as errors.
  const used = Number.parseInt(await run('sh', '-c', 'du -sxB1 "$@" || true', 'sh', ...excluded, `${root}/`), 10);
  const mebibyte = 2 ** 20;
  return (wish.bytes ?? firstPoolBytes) + Math.floor((1.2 * used) / mebibyte) * mebibyte;
}

/** Why no pool can be made, or null. It changes nothing. */
export async function creationObstacle(root: string, wish: PoolWish): Promise<string | null> {
  const missing = missingPrograms();
  if (missing !== null) return missing;
  const [mount] = mountsBelowFolder(root);
  if (mount !== undefined) return `${mount} is a mount point; format that disk with btrfs, or unmount it`;
  if (wish.device !== undefined) return deviceObstacle(root, wish.device);
  const { type } = mountOf(root);
  const other = 'name an empty device with "stellwerk pool convert --device DEVICE"';
  if (!preallocating.includes(type)) return `a pool file needs ext4 or XFS, and ${root} is on ${type}; ${other}`;
  if (!existsSync('/dev/loop-control')) return `this host has no loop devices; ${other}`;
  const [needed, spare] = [await neededBytes(root, wish), Math.max(0, spareBytes(spaceOf(root)))];
  if (needed <= spare) return null;
  return `a pool needs ${formatBytes(needed)}, and the disk can spare ${formatBytes(spare)}; free space, or ${other}`;
}

/** Has the UUID of a file system that an interrupted attempt has made. Only that one may be formatted again. */
function attemptFileOf(root: string): string {
  return join(poolFolderOf(root), 'formatted');
}

async function deviceObstacle(root: string, device: string): Promise<string | null> {
  if (!statSync(device, { throwIfNoEntry: false })?.isBlockDevice()) return `${device} is not a block device`;
  const found = await run('wipefs', '--no-act', '--noheadings', '--output', 'TYPE,UUID', device);
  const [type = '', uuid = ''] = found.trim().split(/\s+/);
  if (uuid !== '' && existsSync(join(attemptFileOf(root), uuid))) return null;
  const fix = 'Stellwerk formats only empty devices';
  if (type !== '') return `${device} has data (${type}); ${fix}`;
  // Encrypted disks and some databases have no signature.
  const isBlank = await run('cmp', '--bytes', String(2 ** 20), device, '/dev/zero').then(Boolean, () => null);
  return isBlank === null ? `the first MiB of ${device} is not blank; ${fix}` : null;
}

async function format(root: string, wish: PoolWish): Promise<PoolSettings> {
  if (wish.device !== undefined) {
    const uuid = randomUUID();
    mkdirSync(join(attemptFileOf(root), uuid), { recursive: true });
    await syncDisk(poolFolderOf(root));
    await run('mkfs.btrfs', '--quiet', '--force', '--label', 'stellwerk', '--uuid', uuid, wish.device);
    return { kind: 'device', uuid, device: wish.device };
  }
  const file = poolFileOf(root);
  replaceFile(file, '', { mode: 0o600, durable: true });
  await run('fallocate', '--length', String(await neededBytes(root, wish)), file);
  // A second copy of the metadata in the same file would cost writes and protect little.
  await run('mkfs.btrfs', '--quiet', '--nodiscard', '--metadata', 'single', '--label', 'stellwerk', file);
  return { kind: 'file', ...(wish.maxBytes !== undefined && { mostBytes: wish.maxBytes }) };
}

async function copyVolumes(root: string, target: string, plain: readonly string[], say: (text: string) => void) {
  const volumes = volumesBelow(root);
  for (const volume of volumes.filter((each) => !plain.includes(each))) {
    mkdirSync(dirname(join(target, volume)), { recursive: true });
    await createSubvolume(join(target, volume));
  }
  if (volumes.length > 0) say(`copying ${volumes.length - plain.length} volume(s)`);
  const apps = new Set(volumes.map((volume) => dirname(volume)));
  const copy = (path: string): Promise<string> => run('cp', '-a', '-T', join(root, path), join(target, path));
  // A pool that was given up has left its marker. Inside the new pool, it would make that look unmounted.
  for (const top of readdirSync(root).filter((name) => name !== unmountedName)) {
    if (!apps.has(top)) {
      await copy(top);
      continue;
    }
    // lithos opens it to the app at the next start.
    mkdirSync(join(target, top), { recursive: true });
    chmodSync(join(target, top), 0o700);
    for (const path of readdirSync(join(root, top)).map((name) => `${top}/${name}`)) {
      if (!volumes.includes(path)) await copy(path);
      else if (!plain.includes(path)) await copyFiles(join(root, path), join(target, path));
    }
  }
  for (const volume of volumes) {
    const [from, to] = [join(root, volume), join(target, volume)];
    const record = readVolumeRecord(from);
    if (record === null || record === 'unreadable') continue;
    if (plain.includes(volume)) writeVolumeRecord(to, { ...record, plain: true });
    else if (inspectVolume(from)?.state === 'original')
      writeVolumeRecord(to, { ...record, folder: inspectFolder(to)?.stamp ?? null });
  }
  mkdirSync(join(target, snapshotsName), { recursive: true, mode: 0o700 });
}

/** No container may have a volume, and the keeper must not run. Returns warnings. */
export async function createPool(
  given: string,
  wish: PoolWish,
  say: (text: string) => void,
): Promise<readonly string[]> {
  const root = realpathSync(given);
  const kind = readPoolSettings(root)?.kind ?? 'none';
  if (kind !== 'none') throw new KeeperError('conflict', `${root} has a pool already`);
  const point = join(poolFolderOf(root), 'new');
  if (existsSync(poolFileOf(root)) && !existsSync(point))
    throw new KeeperError('conflict', `${poolFileOf(root)} exists and may have data; move it elsewhere first`);
  if (existsSync(formerFolderOf(root)))
    throw new KeeperError('conflict', `${formerFolderOf(root)} exists and may have data; move it elsewhere first`);
  const abandon = async (): Promise<void> => {
    if (existsSync(point) && isPoolMounted(point)) await unmountFileSystem(point);
    rmSync(poolFileOf(root), { force: true });
    rmSync(point, { recursive: true, force: true });
  };
  await abandon();
  const obstacle = await creationObstacle(root, wish);
  if (obstacle !== null) throw new KeeperError('unsupported', obstacle);
  mkdirSync(point, { recursive: true, mode: 0o700 });
  const plain = plainVolumes(root, wish);
  let settings: PoolSettings;
  try {
    settings = await format(root, wish);
    await mountFileSystem(root, settings, point);
    await copyVolumes(root, point, plain, say);
    await syncDisk(point);
    await unmountFileSystem(point);
  } catch (error) {
    await abandon();
    throw error;
  }
  // From here on, no container starts with a former folder, so the copies stay current.
  replaceFile(join(root, unmountedName), markerText, { mode: 0o644, durable: true });
  replaceFile(join(poolFolderOf(root), 'switching'), JSON.stringify({ settings, plain }), { durable: true });
  await completeSwitch(root);
  return mountPool(root);
}

/** Does nothing unless a new pool is complete and has not taken the place of the folder yet. */
export async function completeSwitch(root: string): Promise<void> {
  const journal = join(poolFolderOf(root), 'switching');
  if (!existsSync(journal)) {
    // An attempt that has ended just before it wrote the journal leaves the former folders in use.
    const isAbandoned =
      existsSync(join(poolFolderOf(root), 'new')) && (readPoolSettings(root)?.kind ?? 'none') === 'none';
    if (isAbandoned) rmSync(join(root, unmountedName), { force: true });
    return;
  }
  const { settings, plain } = parse(switchJournalSchema, parseJson(readFileSync(journal, 'utf8')));
  const former = formerFolderOf(root);
  const hasVolumes = volumesBelow(root).length > 0 || existsSync(former);
  mkdirSync(plainFolderOf(root), { recursive: true, mode: 0o700 });
  for (const volume of plain.filter((each) => existsSync(join(root, each)))) {
    mkdirSync(dirname(join(plainFolderOf(root), volume)), { recursive: true, mode: 0o700 });
    renameSync(join(root, volume), join(plainFolderOf(root), volume));
  }
  // The ranges of ids stay, so that apps without volumes keep theirs while the pool is not mounted.
  for (const name of hasVolumes ? readdirSync(root) : []) {
    mkdirSync(former, { recursive: true, mode: 0o700 });
    if (![unmountedName, '.lithos'].includes(name)) renameSync(join(root, name), join(former, name));
  }
  await syncDisk(root);
  writePoolSettings(root, settings);
  for (const path of [join(poolFolderOf(root), 'new'), attemptFileOf(root), journal])
    rmSync(path, { recursive: true, force: true });
  syncFolder(poolFolderOf(root));
}

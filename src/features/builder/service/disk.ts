// The file system of the caches. It is only a cache, so a new one replaces it if it is damaged or has another size.
import {
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename } from 'node:path';
import { mountOf } from '../../../apps/storage/pool/btrfs.ts';
import { allowDiscards } from '../../../apps/storage/pool/pool.ts';
import { run } from '../../../apps/storage/pool/programs.ts';
import { diskOf } from '../../../base/disk-budget.ts';
import { errorText } from '../../../base/error-text.ts';
import { diskFile, diskFolder, stateFolder } from '../model/places.ts';
import type { Disks } from './limits.ts';

/** `discard` returns the space of deleted files to the host. */
const mountOptions = 'discard,noatime,nosuid,nodev,noinit_itable,errors=remount-ro';
/** Packages have many small files. The holes of a new file are zeros already. */
const formatOptions = ['-q', '-m', '0', '-i', '8192', '-E', 'lazy_itable_init=1,lazy_journal_init=1,nodiscard'];

const maxLoopDevices = 16;

function isMounted(): boolean {
  return existsSync(diskFolder) && statSync(diskFolder).dev !== statSync(stateFolder).dev;
}

function isSound(): boolean {
  const errors = `/sys/fs/ext4/${basename(mountOf(diskFolder).source)}/errors_count`;
  if (existsSync(errors) && Number(readFileSync(errors, 'utf8')) > 0) return false;
  try {
    writeFileSync(`${diskFolder}/writable`, '');
    return true;
  } catch {
    return false;
  }
}

function canDiscard(device: string): boolean {
  allowDiscards(device, true);
  return Number(readFileSync(`/sys/block/${basename(device)}/queue/discard_max_bytes`, 'utf8')) > 0;
}

/** A loop device keeps the setting of a pool that has forbidden discards. Where sysfs is read-only, another one must do. */
async function mount(): Promise<void> {
  const attached: string[] = [];
  try {
    let device: string;
    do {
      device = (await run('losetup', '--find', '--show', diskFile)).trim();
      attached.push(device);
    } while (!canDiscard(device) && attached.length < maxLoopDevices);
    // Otherwise the host caches each page twice. Not every file system allows it.
    await run('losetup', '--direct-io=on', device).catch(() => {});
    await run('mount', '-t', 'ext4', '-o', mountOptions, device, diskFolder);
  } finally {
    // The kernel detaches the mounted one when it is unmounted.
    if (attached.length > 0) await run('losetup', '--detach', ...attached);
  }
}

export function diskBytes(): number | null {
  return statSync(diskFile, { throwIfNoEntry: false })?.size ?? null;
}

/** What the disk takes of the host's. */
export function allocatedBytes(): number {
  return 512 * (statSync(diskFile, { throwIfNoEntry: false })?.blocks ?? 0);
}

export async function removeDisk(): Promise<void> {
  if (isMounted()) await run('umount', '--lazy', diskFolder);
  rmSync(diskFile, { force: true });
}

/** Mounts the existing disk. Removes it and returns false if it cannot be used. */
export async function mountDisk(): Promise<boolean> {
  if (diskBytes() !== null) {
    if (!isMounted()) await mount().catch((error) => console.error(errorText(error)));
    if (isMounted() && isSound()) return true;
    console.error(`${diskFile} is damaged, and its caches are dropped`);
  }
  await removeDisk();
  return false;
}

export async function createDisk(bytes: number): Promise<void> {
  if (!existsSync('/dev/loop-control')) throw new Error('there are no loop devices; run there: modprobe loop');
  await removeDisk();
  mkdirSync(diskFolder, { recursive: true, mode: 0o700 });
  try {
    writeFileSync(diskFile, '', { mode: 0o600 });
    truncateSync(diskFile, bytes);
    await run('mkfs.ext4', ...formatOptions, diskFile);
    await mount();
  } catch (error) {
    await removeDisk();
    throw error;
  }
}

export function measureDisks(): Disks {
  const { bsize, blocks, bfree, bavail, files, ffree } = statfsSync(diskFolder);
  const host = diskOf(stateFolder);
  const pendingBytes = Math.max(0, (blocks - bfree) * bsize - allocatedBytes());
  return {
    host: { ...host, freeBytes: host.freeBytes - pendingBytes },
    own: { bytes: blocks * bsize, freeBytes: bavail * bsize },
    freeInodes: ffree / files,
  };
}

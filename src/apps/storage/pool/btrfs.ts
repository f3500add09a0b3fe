// The commands of btrfs-progs that the keeper uses.
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { entriesOf } from '../../../base/folder-entries.ts';
import { isSubvolume } from '../../../lithos/volumes/pool.ts';
import { KeeperError } from '../model/keeper-api.ts';
import { run, syncDisk } from './programs.ts';

export interface Subvolume {
  readonly id: number;
  readonly uuid: string;
  /** The transaction that created it. A snapshot has all changes of its source up to this one. */
  readonly createdIn: number;
}

export async function describeSubvolume(path: string): Promise<Subvolume> {
  const shown = await run('btrfs', 'subvolume', 'show', path);
  const field = (name: string): string => {
    const value = new RegExp(`^\\s+${name}:\\s+(\\S+)$`, 'm').exec(shown)?.[1];
    if (value === undefined) throw new KeeperError('failed', `"btrfs subvolume show ${path}" prints no ${name}`);
    return value;
  };
  return { id: Number(field('Subvolume ID')), uuid: field('UUID'), createdIn: Number(field('Gen at creation')) };
}

/** The last committed transaction that changed each subvolume of a file system, by UUID. */
export async function lastChanges(path: string): Promise<ReadonlyMap<string, number>> {
  const listed = await run('btrfs', 'subvolume', 'list', '-u', path);
  const rows = listed.matchAll(/^ID \d+ gen (\d+) top level \d+ uuid (\S+)/gm);
  return new Map([...rows].map(([, transaction, uuid = '']) => [uuid, Number(transaction)]));
}

export async function createSubvolume(path: string): Promise<void> {
  await run('btrfs', 'subvolume', 'create', path);
}

export async function snapshotSubvolume(from: string, to: string, access: 'read-only' | 'writable'): Promise<void> {
  await run('btrfs', 'subvolume', 'snapshot', ...(access === 'read-only' ? ['-r'] : []), from, to);
}

/** Makes a writable snapshot read-only, and returns when it is on the disk. */
export async function seal(path: string): Promise<void> {
  await run('btrfs', 'property', 'set', '-ts', path, 'ro', 'true');
  await syncDisk(path);
}

/** A snapshot inherits the limit of its source. This does nothing while quotas are off. */
export async function liftLimit(path: string): Promise<void> {
  await run('btrfs', 'qgroup', 'limit', 'none', path).catch(() => {});
}

/** Deletes a folder or a subvolume. Subvolumes directly in a folder may be read-only. */
export async function deleteTree(path: string): Promise<void> {
  if (isSubvolume(path)) {
    // This fails if a program has made a subvolume in it. rm(1) can delete those.
    await run('btrfs', 'subvolume', 'delete', path).catch(() => run('rm', '-rf', path));
    return;
  }
  for (const { name } of entriesOf(path)) if (isSubvolume(join(path, name))) await deleteTree(join(path, name));
  await run('rm', '-rf', path);
}

export interface Mount {
  readonly point: string;
  readonly type: string;
  readonly source: string;
}

/** The mount that has this path. */
export function mountOf(path: string): Mount {
  const real = realpathSync(path);
  const unescaped = (field = ''): string =>
    field.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
  let found: Mount = { point: '', type: '', source: '' };
  for (const line of readFileSync('/proc/self/mounts', 'utf8').split('\n')) {
    const [source = '', point = '', type = ''] = line.split(' ').map(unescaped);
    const contains = point === '/' || `${real}/`.startsWith(`${point}/`);
    if (contains && point.length >= found.point.length) found = { point, type, source };
  }
  return found;
}

/** The folder in sysfs of the btrfs that has this path, or null. */
export function sysfsOf(path: string): string | null {
  const { type, source } = mountOf(path);
  if (type !== 'btrfs' || !existsSync('/sys/fs/btrfs')) return null;
  const device = basename(existsSync(source) ? realpathSync(source) : source);
  const folders = readdirSync('/sys/fs/btrfs').map((uuid) => join('/sys/fs/btrfs', uuid));
  return folders.find((folder) => existsSync(join(folder, 'devices', device))) ?? null;
}

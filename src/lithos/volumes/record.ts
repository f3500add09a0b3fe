// The record `.NAME.volume` beside the folder `NAME` of a volume. It is outside the folder, so that the container
// cannot change it and programs that need an empty folder find one.

import { lstatSync, opendirSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { refuseNewerFile } from '../../formats/numbered.ts';
import type { Ownership } from './owners.ts';
import { volumeRecordFile } from './stored.ts';

export interface VolumeIdentity {
  /** Chosen once, when the volume is created. */
  readonly id: string;
  /** Increases whenever another folder becomes the volume. Folders of earlier generations are outdated. */
  readonly generation: number;
}

export interface ExpectedVolume extends VolumeIdentity {
  /** A record with an earlier `usedAtMs` is outdated. */
  readonly used?: number;
  /** The container runs only while the tree has the lease of this name. */
  readonly lease?: string | undefined;
}

export type VolumeRecord = ReturnType<typeof volumeRecordFile.parse>;

export interface VolumeFolder {
  /** Survives renaming and mounting elsewhere, but not copying. */
  readonly stamp: string;
  readonly bornAtMs: number;
  readonly isEmpty: boolean;
}

/** What a host has under the name of a volume. */
export interface VolumeCopy extends Partial<VolumeIdentity> {
  /**
   * - `original`: the folder for which the record was written.
   * - `restored`: another folder, from a backup.
   * - `copy`: another folder, or one with an unreadable record. It may be incomplete.
   * - `unmarked`: a folder with files, but without a record.
   * - `empty`: an empty folder without a record.
   * - `missing`: a record whose folder is gone, or is an empty mount point.
   */
  readonly state: 'original' | 'restored' | 'copy' | 'unmarked' | 'empty' | 'missing';
  /** `usedAtMs` of the record. */
  readonly used?: number;
  /** When a folder without a record was created, if the file system knows it. */
  readonly born?: number;
  /** A container has it. */
  readonly busy?: true;
}

export const volumeIdPattern = /^[\w-]{1,64}$/;

export function recordPathOf(folder: string): string {
  return join(dirname(folder), `.${basename(folder)}.volume`);
}

/** The name of the volume if `file` is the name of a record, otherwise null. */
export function volumeOfRecord(file: string): string | null {
  return /^\.(.+)\.volume$/.exec(file)?.[1] ?? null;
}

function isAbsent(error: unknown): boolean {
  return ['ENOENT', 'ENOTDIR'].includes((error as NodeJS.ErrnoException).code ?? '');
}

/** Null: there is none. One of a newer format is unreadable, and cannot be replaced. */
export function readVolumeRecord(folder: string): VolumeRecord | 'unreadable' | null {
  try {
    return volumeRecordFile.parse(readFileSync(recordPathOf(folder)));
  } catch (error) {
    return isAbsent(error) ? null : 'unreadable';
  }
}

/** The fields that describe the files. They remain true for a copy of the folder. */
export function contentOf(record: VolumeRecord | 'unreadable' | null): Pick<VolumeRecord, keyof Ownership | 'fresh'> {
  if (record === null || record === 'unreadable') return {};
  const { owner, hadRoot, former, fresh } = record;
  return { ...(owner && { owner }), ...(hadRoot && { hadRoot }), ...(former && { former }), ...(fresh && { fresh }) };
}

/** Call it before the record or its folder is replaced. */
export function refuseNewerRecord(folder: string): void {
  refuseNewerFile('volume-record', recordPathOf(folder));
}

export function writeVolumeRecord(folder: string, record: VolumeRecord): void {
  refuseNewerRecord(folder);
  replaceFile(recordPathOf(folder), volumeRecordFile.text(record), { mode: 0o644, durable: true });
}

/** Null: there is no such folder, or its disk does not answer. */
export function inspectFolder(folder: string): VolumeFolder | null {
  try {
    const stats = lstatSync(folder, { bigint: true });
    if (!stats.isDirectory()) return null;
    // The inode number is second choice: ext4 reuses it at once, and the roots of all its disks have the same one.
    const stamp = stats.birthtimeNs > 0n ? `born ${stats.birthtimeNs}` : `inode ${stats.ino}`;
    return { stamp, bornAtMs: Number(stats.birthtimeMs), isEmpty: isEmpty(folder) };
  } catch {
    return null;
  }
}

function isEmpty(folder: string): boolean {
  const entries = opendirSync(folder);
  try {
    const first = entries.readSync();
    return first === null || (first.name === 'lost+found' && entries.readSync() === null);
  } finally {
    entries.closeSync();
  }
}

/** Null: there is neither a record nor a folder. */
export function copyOf(record: VolumeRecord | 'unreadable' | null, folder: VolumeFolder | null): VolumeCopy | null {
  if (record === null) return folder && { state: folder.isEmpty ? 'empty' : 'unmarked', born: folder.bornAtMs };
  if (record === 'unreadable') return { state: folder === null ? 'missing' : 'copy' };
  return { state: stateOf(record, folder), id: record.id, generation: record.generation, used: record.usedAtMs };
}

function stateOf(record: VolumeRecord, folder: VolumeFolder | null): VolumeCopy['state'] {
  if (folder === null) return record.folder === null && !record.restored ? 'original' : 'missing';
  if (record.restored) return 'restored';
  if (record.folder === folder.stamp) return 'original';
  // The tree may have ended between creating the folder and noting its stamp.
  if (folder.isEmpty) return record.folder === null ? 'original' : 'missing';
  return 'copy';
}

export function inspectVolume(folder: string): VolumeCopy | null {
  return copyOf(readVolumeRecord(folder), inspectFolder(folder));
}

// The snapshots on the disk, in `ROOT/.snapshots`, which only root may enter:
//
//   APP/VOLUME/ID/snapshot.json
//   APP/VOLUME/ID/data            the files, or a link to them if they are outside the pool
//   APP/VOLUME/notes.json
//   APP/VOLUME/.incoming/         see incoming.ts
//   .logs/                        see log/archive.ts
//   .work/                        unfinished work, deleted at the start except for the checkpoints of incoming.ts
//
// A snapshot exists if both of its entries do.

import { randomBytes } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import type { Parsed } from '../../../base/schema.ts';
import type { JsonFile } from '../../../formats/json-file.ts';
import { refuseNewerFile } from '../../../formats/numbered.ts';
import { NewerFormat } from '../../../formats/table.ts';
import { folderNames } from '../../../lithos/volumes/folders.ts';
import { isSubvolume, snapshotsName } from '../../../lithos/volumes/pool.ts';
import { appNamePattern } from '../../model/names.ts';
import { isVolumeName, KeeperError, type Snapshot, snapshotIdPattern } from '../model/keeper-api.ts';
import { deleteTree } from './btrfs.ts';
import { notesFile, type notesSchema, snapshotFile } from './stored.ts';

export type Notes = Parsed<typeof notesSchema>;

/** `APP/VOLUME` of the folders two levels below this one. */
export function volumesBelow(folder: string): readonly string[] {
  return folderNames(folder)
    .filter((app) => appNamePattern.test(app))
    .flatMap((app) => folderNames(join(folder, app)).map((name) => `${app}/${name}`))
    .filter(isVolumeName)
    .sort();
}

export function newSnapshotId(atMs: number): string {
  return `${new Date(atMs).toISOString().replace(/[-:]|\..*/g, '')}-${randomBytes(4).toString('hex')}`;
}

/** Null: it is missing or damaged. Throws for a newer format, so that no work on the volume ignores it. */
function readJson<T>(format: JsonFile<T>, file: string): T | null {
  try {
    return format.parse(readFileSync(file));
  } catch (error) {
    if (error instanceof NewerFormat) throw error.at(file);
    return null;
  }
}

export class Store {
  readonly folder: string;
  /** By the folder of the snapshot. */
  readonly #read = new Map<string, Snapshot>();

  constructor(root: string) {
    this.folder = join(root, snapshotsName);
  }

  path(volume: string, ...below: readonly string[]): string {
    return join(this.folder, volume, ...below);
  }

  /** Without symbolic links. */
  dataOf(volume: string, id: string): string {
    return realpathSync(this.path(volume, id, 'data'));
  }

  /** Oldest first. */
  snapshots(volume: string): readonly Snapshot[] {
    return folderNames(this.path(volume))
      .flatMap((id) => this.find(volume, id) ?? [])
      .sort((a, b) => a.atMs - b.atMs);
  }

  find(volume: string, id: string): Snapshot | null {
    const folder = this.path(volume, id);
    if (!snapshotIdPattern.test(id) || !existsSync(join(folder, 'data'))) return null;
    const snapshot = this.#read.get(folder) ?? readJson(snapshotFile, join(folder, 'snapshot.json'));
    if (snapshot !== null) this.#read.set(folder, snapshot);
    return snapshot;
  }

  get(volume: string, id: string): Snapshot {
    const found = this.find(volume, id);
    if (found === null) throw new KeeperError('missing', `${volume} has no snapshot ${id} on this host`);
    return found;
  }

  write(volume: string, snapshot: Snapshot): Snapshot {
    const folder = this.path(volume, snapshot.id);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    replaceFile(join(folder, 'snapshot.json'), snapshotFile.text(snapshot), { durable: true });
    this.#read.set(folder, snapshot);
    return snapshot;
  }

  /** Runs `use` with a new folder, and deletes what is left of that. */
  async withWork<T>(use: (work: string) => Promise<T>): Promise<T> {
    const work = this.newWork();
    try {
      return await use(work);
    } finally {
      if (existsSync(work)) await deleteTree(work);
    }
  }

  newWork(parent = this.folder): string {
    mkdirSync(join(parent, '.work'), { recursive: true, mode: 0o700 });
    return mkdtempSync(join(parent, '.work/'));
  }

  /** Makes a snapshot of a work folder whose `data` is on the disk. A read-only subvolume cannot be moved by itself. */
  add(volume: string, work: string, snapshot: Snapshot): Snapshot {
    const folder = this.path(volume, snapshot.id);
    replaceFile(join(work, 'snapshot.json'), snapshotFile.text(snapshot), { durable: true });
    mkdirSync(dirname(folder), { recursive: true, mode: 0o700 });
    refuseNewerFile('snapshot', join(folder, 'snapshot.json'));
    if (existsSync(folder) && !existsSync(join(folder, 'data'))) rmSync(folder, { recursive: true });
    renameSync(work, folder);
    for (const each of [dirname(folder), dirname(dirname(folder)), this.folder]) syncFolder(each);
    this.#read.set(folder, snapshot);
    return snapshot;
  }

  /** Needs no free space for a subvolume. */
  async delete(volume: string, id: string): Promise<void> {
    const [folder, data] = [this.path(volume, id), this.path(volume, id, 'data')];
    refuseNewerFile('snapshot', join(folder, 'snapshot.json'));
    if (isSubvolume(data)) await deleteTree(data);
    // A folder is deleted file by file, and must not count as a snapshot meanwhile.
    rmSync(join(folder, 'snapshot.json'), { force: true });
    this.#read.delete(folder);
    if (existsSync(data)) {
      syncFolder(folder);
      if (lstatSync(data).isSymbolicLink()) await deleteTree(realpathSync(data));
    }
    await deleteTree(folder);
  }

  /** Completes interrupted deletions. */
  async sweep(volume: string): Promise<void> {
    for (const id of folderNames(this.path(volume)).filter((name) => snapshotIdPattern.test(name))) {
      if (!['data', 'snapshot.json'].every((name) => existsSync(this.path(volume, id, name))))
        await this.delete(volume, id);
    }
  }

  notes(volume: string): Notes {
    return readJson(notesFile, this.path(volume, 'notes.json')) ?? {};
  }

  note(volume: string, changes: Notes): void {
    mkdirSync(this.path(volume), { recursive: true, mode: 0o700 });
    const text = notesFile.text({ ...this.notes(volume), ...changes });
    replaceFile(this.path(volume, 'notes.json'), text, { durable: true });
  }

  /** Call it after folders were moved. */
  forget(): void {
    this.#read.clear();
  }
}

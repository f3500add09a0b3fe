// What a host has of an unfinished stream, in `ROOT/.snapshots`:
//
//   APP/VOLUME/.incoming/ID.PARENT               the bytes of the first frame
//   APP/VOLUME/.incoming/ID.PARENT@OFFSET@NAME   the bytes of the frame at OFFSET
//   .work/NAME/data                              a checkpoint: a subvolume with the result of all frames before OFFSET
//   .work/NAME/progress.json
//
// A checkpoint counts only while a file names it, so one unlink(2) gives it up, also on a full disk.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { entriesOf } from '../../../base/folder-entries.ts';
import { parseJson } from '../../../base/json.ts';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { folderNames } from '../../../lithos/volumes/folders.ts';
import type { SendRequest } from '../model/keeper-api.ts';
import { deleteTree, snapshotSubvolume } from './btrfs.ts';
import { type Store, volumesBelow } from './store.ts';
import { progressSchema } from './stored.ts';

export const incomingName = '.incoming';
const checkpointPrefix = 'checkpoint-';

export type Progress = Parsed<typeof progressSchema>;

interface FrameFile {
  readonly path: string;
  /** ID.PARENT */
  readonly stream: string;
  readonly offset: number;
  /** The folder with the result of the frames before it. */
  readonly checkpoint: string | null;
}

function frameFileOf(store: Store, volume: string, name: string): FrameFile {
  const [stream = '', offset = 0, work] = name.split('@');
  const checkpoint = work !== undefined && isCheckpoint(work) ? join(store.folder, '.work', work) : null;
  return { path: store.path(volume, incomingName, name), stream, offset: Number(offset), checkpoint };
}

function frameFilesOf(store: Store, volume: string): readonly FrameFile[] {
  return entriesOf(store.path(volume, incomingName)).map(({ name }) => frameFileOf(store, volume, name));
}

async function discard({ path, checkpoint }: FrameFile): Promise<void> {
  rmSync(path, { force: true });
  if (checkpoint !== null) await deleteTree(checkpoint);
}

/** For a folder in `.work`. */
export function isCheckpoint(name: string): boolean {
  return name.startsWith(checkpointPrefix);
}

/** Deletes those whose file has expired, or has gone with a renamed or removed volume. */
export async function sweepCheckpoints(store: Store): Promise<void> {
  const work = join(store.folder, '.work');
  const present = folderNames(work).filter(isCheckpoint);
  if (present.length === 0) return;
  const files = volumesBelow(store.folder).flatMap((volume) => frameFilesOf(store, volume));
  for (const path of present.map((name) => join(work, name)))
    if (!files.some(({ checkpoint }) => checkpoint === path)) await deleteTree(path);
}

export class Incoming {
  readonly #store: Store;
  readonly #volume: string;
  readonly #first: FrameFile;
  /** The first frame that is not applied. */
  #next: FrameFile;

  constructor(store: Store, volume: string, { snapshot, parent = '' }: SendRequest) {
    this.#store = store;
    this.#volume = volume;
    this.#first = frameFileOf(store, volume, `${snapshot}.${parent}`);
    const usable = frameFilesOf(store, volume).filter(
      ({ stream, checkpoint }) =>
        stream === this.#first.stream && checkpoint !== null && existsSync(join(checkpoint, 'data')),
    );
    this.#next = usable.sort((a, b) => b.offset - a.offset)[0] ?? this.#first;
  }

  get frameFile(): string {
    return this.#next.path;
  }

  get frameBytes(): number {
    return statSync(this.frameFile, { throwIfNoEntry: false })?.size ?? 0;
  }

  /** Where the stream continues. */
  get receivedBytes(): number {
    return this.#next.offset + this.frameBytes;
  }

  /** Null: no frame is applied. */
  applied(): (Progress & { readonly subvolume: string }) | null {
    const { checkpoint } = this.#next;
    if (checkpoint === null) return null;
    const progress = parse(progressSchema, parseJson(readFileSync(join(checkpoint, 'progress.json'), 'utf8')));
    return { ...progress, subvolume: join(checkpoint, 'data') };
  }

  /** Deletes all that the volume has of any stream. */
  async restart(): Promise<void> {
    await this.drop();
    mkdirSync(this.#store.path(this.#volume, incomingName), { recursive: true, mode: 0o700 });
  }

  /** `subvolume` is on the disk, and has the result of all frames before `offset`. */
  async advance(offset: number, subvolume: string, progress: Progress): Promise<void> {
    const [store, former] = [this.#store, this.#next];
    await store.withWork(async (work) => {
      await snapshotSubvolume(subvolume, join(work, 'data'), 'writable');
      replaceFile(join(work, 'progress.json'), JSON.stringify(progress), { durable: true });
      const next = frameFileOf(store, this.#volume, `${former.stream}@${offset}@${checkpointPrefix}${basename(work)}`);
      // Without a pause in between, in which `sweepCheckpoints` could run.
      renameSync(work, next.checkpoint as string);
      writeFileSync(next.path, '', { mode: 0o600 });
      this.#next = next;
    });
    for (const folder of [join(store.folder, '.work'), store.path(this.#volume, incomingName)]) syncFolder(folder);
    await discard(former);
  }

  async drop(): Promise<void> {
    for (const file of frameFilesOf(this.#store, this.#volume)) await discard(file);
    this.#next = this.#first;
  }
}

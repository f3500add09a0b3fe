// Makes a volume ready for a container: fills a new one from the image, updates the tracked files in it, and lets its files
// follow the container's user. The record says what is still to be done, so only volumes with a record are prepared.

import type { Stats } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isNoSpace } from '../../base/no-space.ts';
import { isBelow } from '../../config/paths.ts';
import type { IdMapRow } from '../config/common.ts';
import { outside } from '../config/identity.ts';
import type { OwnVolume, Preparation, VolumeUse } from '../instance/desired.ts';
import { prepareInstance } from '../instance/prepare.ts';
import { withFormerFolder } from '../written/former-root.ts';
import { hasContentBesides, sourcesOf } from './contents.ts';
import { createVolumeFolder, kindToCreate } from './create.ts';
import { identityProblem, noteUse } from './identity.ts';
import { changeOwners, mayWrite, nextOwnership, type Ownership } from './owners.ts';
import { rootOf, unmountedProblem } from './pool.ts';
import { copyOf, inspectFolder, readVolumeRecord, type VolumeRecord, writeVolumeRecord } from './record.ts';
import { awaitsSeed, type Seed, seedVolume } from './seed.ts';
import { hasTrackedFiles, updateTracked } from './tracked.ts';
import { type Owner, type Work, withFolder, withSubfolder } from './work.ts';

export interface VolumeStart {
  readonly volume: OwnVolume;
  /** Of the instance. They create the folder. */
  readonly preparations: readonly Preparation[];
  /** How the other containers that have started with the volume use it. */
  others(): readonly OwnVolume['sharing'][];
  say(text: string): void;
  warn(text: string): void;
}

/** Null: there is none, or the start will refuse this folder. */
function recordOf({ path, expected }: OwnVolume): VolumeRecord | null {
  const record = readVolumeRecord(path);
  if (record === null || record === 'unreadable') return null;
  const copy = copyOf(record, inspectFolder(path));
  return copy?.state === 'original' && (expected === null || identityProblem(path, copy, expected) === null)
    ? record
    : null;
}

/** A guest may be of another release, and must not take the files away from a program that is using them. */
function decidesOwner({ volume: { sharing, use }, others }: VolumeStart): boolean {
  if (use?.isReadOnly) return false;
  return !sharing?.keepsOwner && !(sharing?.isGuest && others().some((other) => !other?.keepsOwner));
}

/** False for a usual start, which then needs no asynchronous step. */
export function needsPreparation(start: VolumeStart): boolean {
  const { volume } = start;
  if (unmountedProblem(rootOf(volume.path)) !== null) return true;
  const hasParts = partsToSeed(volume).length + trackedParts(volume).length > 0;
  return needsWhole(start) || hasParts || kindToCreate(volume.path, recordOf(volume)) !== null;
}

/** The mounts whose files follow the image. The subpath of the whole volume is empty. */
function trackedParts(volume: OwnVolume): NonNullable<OwnVolume['parts']> {
  const all = [...(volume.use ? [{ subpath: '', use: volume.use }] : []), ...(volume.parts ?? [])];
  const tracked = all.filter(({ use }) => hasTrackedFiles(sourcesOf(use)));
  return tracked.length === 0 || recordOf(volume) === null ? [] : tracked;
}

/** The record knows nothing of subpaths, so each one is filled whenever it is empty. */
function partsToSeed(volume: OwnVolume): NonNullable<OwnVolume['parts']> {
  if (volume.parts === undefined || recordOf(volume) === null) return [];
  return volume.parts.filter(
    ({ subpath, use }) => awaitsSeed(join(volume.path, subpath)) && hasContentBesides(sourcesOf(use), use.points ?? []),
  );
}

function needsWhole(start: VolumeStart): boolean {
  const { use } = start.volume;
  const record = use && recordOf(start.volume);
  if (!use || !record) return false;
  if (record.fresh) return true;
  const { owner, hadRoot, former } = nextOwnership(record, use, null);
  const isSettled = !former && !record.former && hadRoot === record.hadRoot && isDeepStrictEqual(owner, record.owner);
  return !isSettled && decidesOwner(start);
}

/** No other preparation of this volume may run meanwhile. */
export async function prepareVolume(start: VolumeStart, work: Work): Promise<void> {
  const { volume, preparations, say } = start;
  const unmounted = unmountedProblem(rootOf(volume.path));
  if (unmounted !== null) throw new Error(unmounted);
  const [kind, own] = [kindToCreate(volume.path, recordOf(volume)), topOf(start)];
  if (kind !== null && own !== null) {
    await createVolumeFolder(volume.path, kind, own, work);
    noteUse(volume.path, Date.now());
  }
  await prepareWhole(start, work);
  for (const { subpath, use } of partsToSeed(volume)) {
    const path = join(volume.path, subpath);
    const folders = preparations.filter((each) => each.kind === 'folder').filter((each) => isBelow(path, each.path));
    const top = folders.find((each) => each.path === path);
    if (top === undefined) continue;
    createFolders(start, folders);
    const seed: Seed = { ...use, ownerOf: ownersOfCopy(use, [top.uid, top.gid]), top };
    const seeded = await withSubfolder(volume.path, subpath.split('/'), (folder) =>
      seedVolume(folder, seed, false, work),
    );
    if (seeded === 'copied') say(`${path} has got the files of the image`);
  }
  await updateTrackedParts(start, work);
}

async function updateTrackedParts({ volume, warn }: VolumeStart, work: Work): Promise<void> {
  for (const { subpath, use } of trackedParts(volume)) {
    const { source, base, omitted } = use;
    if (source === null) continue;
    await withSubfolder(volume.path, subpath.split('/').filter(Boolean), async (folder) => {
      const { uid, gid } = await folder.stat();
      const tell = (text: string): void => warn(`${join(volume.path, subpath)}/${text}`);
      await updateTracked(folder, { source, base, omitted, ownerOf: ownersOfCopy(use, [uid, gid]), work, say: tell });
    });
  }
}

function createFolders({ volume, preparations }: VolumeStart, folders: readonly Preparation[]): void {
  const [top, ...below] = folders;
  const run = (steps: readonly Preparation[]): void => {
    const refused = prepareInstance({ preparations: steps });
    if (refused !== null) throw new Error(refused.message);
  };
  run([...preparations.filter(({ kind }) => kind === 'base'), ...(top ? [top] : [])]);
  // A folder with files counts as a foreign copy unless the record has its stamp.
  noteUse(volume.path, Date.now());
  run(below);
}

/** The preparation that creates the volume's own folder. */
function topOf({ volume: { path, use }, preparations }: VolumeStart): Extract<Preparation, { kind: 'folder' }> | null {
  const top = use?.top ?? preparations.find((each) => each.kind === 'folder' && each.path === path);
  return top?.kind === 'folder' ? top : null;
}

async function prepareWhole(start: VolumeStart, work: Work): Promise<void> {
  const { volume, say } = start;
  const { path, use } = volume;
  const top = topOf(start);
  if (!needsWhole(start) || use === undefined || top === null) return;
  createFolders(start, [top]);
  const first = recordOf(volume);
  const current = (): VolumeRecord => {
    const record = recordOf(volume);
    if (record === null || record.folder !== first?.folder) throw new Error('it has been replaced meanwhile');
    return record;
  };
  await withFolder(path, async (folder) => {
    if (current().fresh) {
      const ownerOf = ownersOfCopy(use, [top.uid, top.gid]);
      const seed: Seed = {
        ...use,
        isShared: volume.sharing !== undefined,
        ownerOf,
        top: decidesOwner(start) || !current().owner ? top : null,
      };
      const seeded = await withFormerFolder(use.former, async (source) => {
        const written = source !== null && { source, base: undefined, ownerOf: ownersOfWritten(use, ownerOf) };
        const result = await seedVolume(folder, { ...seed, ...written }, start.others().length === 0, work);
        if (result === 'copied') say(`${path} has got the files of the ${written ? 'former instance' : 'image'}`);
        return result;
      });
      const { fresh: _, ...rest } = current();
      // Another container that shares the volume may have an image with files for it.
      if (seeded !== 'empty' || volume.sharing === undefined) writeVolumeRecord(path, rest);
    }
    if (decidesOwner(start)) await followUser(folder, { path, use, current, say }, work);
  });
}

/** The files of a strict image all belong to root, and a program must be able to change its copies. */
function ownersOfCopy(use: VolumeUse, top: Owner): Seed['ownerOf'] {
  const { ofImage } = use;
  return ({ uid, gid }) => {
    if (ofImage === null) return top;
    // If the volume's folder goes to the program's user, so do the other files of its owner.
    if (uid === ofImage[0] && outside(use.uidMap, uid) !== top[0]) return top;
    return [outside(use.uidMap, uid) ?? top[0], outside(use.gidMap, gid) ?? top[1]];
  };
}

/** Written files have the ids of the host already, unlike those of the image among them. */
function ownersOfWritten({ uidMap, gidMap }: VolumeUse, ofImage: Seed['ownerOf']): Seed['ownerOf'] {
  return (stats) => {
    const [uid, gid] = [inside(uidMap, stats.uid), inside(gidMap, stats.gid)];
    return ofImage(uid === null || gid === null ? stats : { uid, gid });
  };
}

interface Following extends Pick<VolumeStart, 'say'> {
  readonly path: string;
  readonly use: VolumeUse;
  current(): VolumeRecord;
}

async function followUser(folder: FileHandle, { path, use, current, say }: Following, work: Work): Promise<void> {
  const next = nextOwnership(current(), use, blockingOwner(await folder.stat(), use));
  const write = (ownership: Ownership): void => {
    const { owner: _owner, hadRoot: _hadRoot, former: _former, ...rest } = current();
    writeVolumeRecord(path, { ...rest, ...ownership });
  };
  const { former = [], ...settled } = next;
  const [owner] = onHost(use, next.owner ? [next.owner] : []);
  if (former.length > 0 && owner !== undefined) {
    // After an interruption, the files belong to any of these users, and the next start may have yet another one.
    write(next);
    const count = await changeOwners(folder, onHost(use, former), owner, work);
    if (count > 0) say(`${path}: ${count} files now belong to user ${next.owner?.[0]} of the container`);
  }
  try {
    write(settled);
  } catch (error) {
    // On a full disk, the program must be able to start and free space. The next start repeats this step.
    if (!isNoSpace(error)) throw error;
  }
}

/** The owner of the volume's folder, if the user cannot write to it and the container has an id for that owner. */
function blockingOwner(stats: Stats, { uidMap, gidMap, user: [user, group] }: VolumeUse): Owner | null {
  const [uid, gid] = [inside(uidMap, stats.uid), inside(gidMap, stats.gid)];
  return uid === null || gid === null || mayWrite({ uid, gid, mode: stats.mode }, user, [group]) ? null : [uid, gid];
}

function onHost({ uidMap, gidMap }: VolumeUse, owners: readonly Owner[]): readonly Owner[] {
  return owners.flatMap(([user, group]) => {
    const [uid, gid] = [outside(uidMap, user), outside(gidMap, group)];
    return uid === null || gid === null ? [] : [[uid, gid] as const];
  });
}

function inside(map: readonly IdMapRow[], id: number): number | null {
  const reversed = map.map((row) => ({ ...row, inside: row.outside, outside: row.inside }));
  return outside(reversed, id);
}

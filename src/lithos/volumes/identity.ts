// Gives volumes their identity, and checks it before a container gets one.

import { existsSync, mkdirSync, renameSync, rmdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFolder } from '../../base/replace-file.ts';
import type { Parsed } from '../../base/schema.ts';
import type { OwnVolume } from '../instance/desired.ts';
import { BadRequest } from '../tree/bad-request.ts';
import type { volumeClaim } from '../tree/messages.ts';
import { backingOf, bindPlain, lockPathOf, renameFolder, rootOf, unbindPlain, unmountedProblem } from './pool.ts';
import {
  contentOf,
  copyOf,
  type ExpectedVolume,
  inspectFolder,
  readVolumeRecord,
  recordPathOf,
  refuseNewerRecord,
  type VolumeCopy,
  writeVolumeRecord,
} from './record.ts';

export type VolumeClaim = Parsed<typeof volumeClaim>;

export interface ClaimContext {
  /** The container that has the folder now. */
  readonly holder: string | null;
  readonly maySetAside: boolean;
  readonly nowMs: number;
}

/** What a claim does to a folder. `done`: the record has this generation already, or a later one. */
export function decideClaim(
  { id, generation, content }: VolumeClaim,
  copy: VolumeCopy | null,
  holder: string | null,
): 'done' | 'keep' | 'empty' | { readonly refusal: string } {
  if (copy?.id === id && (copy.generation ?? 0) >= generation) return 'done';
  const isUnmarked = copy?.state === 'unmarked' || copy?.state === 'empty';
  const keeps = content === 'keep' || (content === 'create' && (isUnmarked || copy?.state === 'restored'));
  // A running container keeps the folder that it was started with, whatever has that name now.
  if (holder !== null && !(keeps && (isUnmarked || copy?.state === 'original')))
    return { refusal: `is still used by ${holder}` };
  if (keeps && (copy === null || copy.state === 'missing')) return { refusal: 'is missing' };
  return keeps ? 'keep' : 'empty';
}

/** Writes the record for a claim, and deletes no file. Returns a line for the log, or null if nothing has changed. */
export function claimVolume(path: string, claim: VolumeClaim, context: ClaimContext): string | null {
  const { id, generation } = claim;
  const obstacle = unmountedProblem(rootOf(path)) ?? lockProblem(path);
  if (obstacle !== null) throw new BadRequest(obstacle, 409);
  refuseNewerRecord(path);
  if (existsSync(backingOf(path))) bindPlain(path);
  const [record, folder] = [readVolumeRecord(path), inspectFolder(path)];
  const decision = decideClaim(claim, copyOf(record, folder), context.holder);
  if (decision === 'done') return null;
  if (typeof decision === 'object') throw new BadRequest(`${path} ${decision.refusal}`, 409);

  const aside = decision === 'empty' && folder?.isEmpty === false ? asidePathOf(path, context.nowMs) : null;
  if (aside !== null) setAside(path, aside, context);
  else if (decision === 'empty') removeEmptyFolder(path);
  if (record === 'unreadable') renameSync(recordPathOf(path), asidePathOf(recordPathOf(path), context.nowMs));
  if (mkdirSync(dirname(path), { recursive: true, mode: 0o755 }) !== undefined) syncFolder(dirname(dirname(path)));
  const stamp = inspectFolder(path)?.stamp ?? null;
  const isNew = decision === 'empty' || (claim.content === 'create' && folder?.isEmpty === true);
  const content = isNew ? ({ fresh: true } as const) : contentOf(record);
  const plain = claim.plain && { plain: claim.plain };
  writeVolumeRecord(path, { id, generation, usedAtMs: context.nowMs, folder: stamp, ...content, ...plain });
  const text = `${path} is generation ${generation} of the volume ${id}`;
  return aside === null ? text : `${text}; its former files are in ${aside}`;
}

export function asidePathOf(path: string, nowMs: number): string {
  return `${path}@${new Date(nowMs).toISOString().replace(/[-:]|\..*/g, '')}`;
}

function setAside(path: string, aside: string, { maySetAside }: ClaimContext): void {
  const fix = 'Move its files elsewhere to start with an empty volume';
  if (!maySetAside) throw new BadRequest(`${path} has files, and the sandbox lacks allow-remove-volumes. ${fix}`, 409);
  try {
    renameFolder(path, aside);
  } catch (error) {
    throw new BadRequest(`${path} cannot be renamed (${(error as NodeJS.ErrnoException).code}). ${fix}`, 409);
  }
}

/** The first start then creates the folder for the user of the container. */
function removeEmptyFolder(path: string): void {
  if (existsSync(backingOf(path))) {
    unbindPlain(path);
    rmdirSync(backingOf(path));
  }
  try {
    rmdirSync(path);
  } catch {
    // It is missing, or is a mount point.
  }
}

export function isLocked(path: string): boolean {
  return existsSync(lockPathOf(path));
}

function lockProblem(path: string): string | null {
  return isLocked(path) ? `the keeper is working on ${path}` : null;
}

/** Why a container that expects this identity must not get the folder, or null. */
export function identityProblem(path: string, copy: VolumeCopy | null, expected: ExpectedVolume): string | null {
  const locked = lockProblem(path);
  if (locked !== null) return locked;
  if (copy === null || copy.state === 'missing' || copy.state === 'empty') return `the volume ${path} is missing`;
  if (copy.id !== expected.id) return `${path} is not the volume ${expected.id}`;
  if (copy.generation !== expected.generation)
    return `${path} has generation ${copy.generation} of the volume, not ${expected.generation}`;
  if (copy.state !== 'original') return `${path} is a copy of the volume that has not been accepted yet`;
  return (copy.used ?? 0) < (expected.used ?? 0) ? `${path} is an earlier state of the volume` : null;
}

/** Whether a later generation than that of the folder is expected. */
export function isSuperseded({ path, expected }: OwnVolume): boolean {
  if (expected === null) return false;
  const record = readVolumeRecord(path);
  return record !== null && record !== 'unreadable' && record.generation < expected.generation;
}

/**
 * Notes a start or an end of a container, so that copies made before it can be recognised as outdated. Throws only if
 * a new folder cannot be recorded. Otherwise a full disk would keep the program from starting and freeing space.
 */
export function noteUse(path: string, nowMs: number): void {
  const [record, folder] = [readVolumeRecord(path), inspectFolder(path)];
  if (record === null || record === 'unreadable' || folder === null) return;
  if (copyOf(record, folder)?.state !== 'original') return;
  try {
    writeVolumeRecord(path, { ...record, usedAtMs: Math.max(nowMs, record.usedAtMs + 1), folder: folder.stamp });
  } catch (error) {
    if (record.folder === null) throw error;
  }
}

import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { certificatesFolder, prepareForCertificates } from './certificates.ts';
import { machineIdOf, namesOf } from './host.ts';
import { isBelow, type Manifest } from './manifest.ts';
import { unpackBackup } from './read.ts';
import type { Services } from './services.ts';
import { carriedOver, continueState, isStateFolder } from './state-folder.ts';
import { isLeftByRestore, isThere, type Swap, swapAll, undoInterrupted } from './swap.ts';

export interface RestoreOptions {
  readonly file: string;
  readonly passphrase: string | null;
  /** Checked against the file. */
  readonly manifest: Manifest;
  /** "/", or the folder with another system. */
  readonly base: string;
  /** Files and folders to restore; empty: all. */
  readonly only: readonly string[];
  readonly services: Services;
  readonly nowMs: number;
}

export interface Restored {
  /** Where the replaced files are now. */
  readonly kept: readonly string[];
  readonly isSameMachine: boolean;
  /** Services that do not start. */
  readonly failed: readonly string[];
}

/** The files and folders that would be replaced or created. Throws if `only` names something that is not there. */
export function placesOf(manifest: Manifest, only: readonly string[]): readonly string[] {
  if (only.length === 0) return manifest.roots;
  for (const path of only) {
    if (manifest.entries.some((entry) => entry.path === path)) continue;
    throw new Error(`${path} is not in the backup, which has ${manifest.roots.join(', ')}`);
  }
  return only.filter((path) => !only.some((other) => other !== path && isBelow(path, other)));
}

/**
 * Replaces the host's files with those of the backup, all or none. First writes everything next to the current files,
 * then swaps the names. The old files are kept with a timestamp in their names.
 */
export async function restoreBackup(options: RestoreOptions): Promise<Restored> {
  const { base, manifest, services } = options;
  const journal = join(base, 'var/lib/stellwerk-restore.json');
  mkdirSync(dirname(journal), { recursive: true });
  undoInterrupted(journal);
  const stamp = new Date(options.nowMs).toISOString().replace(/[-:]|\..*/g, '');
  const isSameMachine = manifest.machineId !== null && manifest.machineId === machineIdOf(base);
  const targets = placesOf(manifest, options.only).map((path) => targetOf(path, join(base, path), stamp));
  let isStopped = false;
  try {
    if (targets.some(({ path }) => isBelow(path, certificatesFolder))) prepareForCertificates(base);
    for (const { restored, kept } of targets) {
      if (isThere(kept)) throw new Error(`${kept} exists already`);
      rmSync(restored, { recursive: true, force: true });
      mkdirSync(dirname(restored), { recursive: true });
    }
    const places = new Map(targets.map(({ path, restored }) => [path, restored]));
    await unpackBackup({ ...options, places, users: namesOf(base, 'passwd'), groups: namesOf(base, 'group') });
    isStopped = true;
    services.stop();
    for (const { current, restored } of targets) {
      if (isFolder(restored) && isStateFolder(restored)) continueState(restored, { former: current, isSameMachine });
    }
    swapAll(targets.flatMap(swapsOf), journal);
    for (const target of targets) if (target.isMount) finishMount(target);
    isStopped = false;
    const kept = targets.filter((target) => isThere(target.kept)).map((target) => target.kept);
    return { kept, isSameMachine, failed: services.start() };
  } catch (error) {
    for (const { restored, kept, isMount } of targets) {
      rmSync(restored, { recursive: true, force: true });
      if (isMount && isFolder(kept) && readdirSync(kept).length === 0) rmdirSync(kept);
    }
    const failed = isStopped ? services.start() : [];
    const more = failed.length === 0 ? '' : `; and a service does not start again: ${failed.join('; ')}`;
    throw new Error(`nothing was restored: ${(error as Error).message}${more}`);
  }
}

interface Target {
  /** In the backup. */
  readonly path: string;
  /** On this host. */
  readonly current: string;
  /** Where the files are written first. */
  readonly restored: string;
  /** Where the former files stay. */
  readonly kept: string;
  /** A mounted file system cannot be renamed, so its content is exchanged entry by entry. */
  readonly isMount: boolean;
}

function targetOf(path: string, current: string, stamp: string): Target {
  const isMount = isMountPoint(current);
  const beside = isMount ? `${current}/` : current;
  return { path, current, isMount, restored: `${beside}.restoring`, kept: `${beside}.before-restore-${stamp}` };
}

function swapsOf({ current, restored, kept, isMount }: Target): readonly Swap[] {
  const carried = isFolder(restored) ? carriedOver(current, restored) : [];
  if (!isMount) return [{ path: current, restored, kept, had: isThere(current), carried }];
  mkdirSync(kept, { mode: 0o700 });
  const stays = new Set(['lost+found', ...carried]);
  const names = new Set([...readdirSync(current), ...readdirSync(restored)]);
  return [...names]
    .filter((name) => !stays.has(name) && !isLeftByRestore(name))
    .map((name) => {
      const [path, place] = [join(current, name), join(restored, name)];
      return { path, restored: isThere(place) ? place : null, kept: join(kept, name), had: isThere(path), carried: [] };
    });
}

/** A new disk belongs to root, but the agent must be able to write to its folder. */
function finishMount({ current, restored, kept }: Target): void {
  const { uid, gid, mode } = statSync(restored);
  if (process.getuid?.() === 0) chownSync(current, uid, gid);
  chmodSync(current, mode & 0o7777);
  rmSync(restored, { recursive: true });
  if (readdirSync(kept).length === 0) rmdirSync(kept);
}

function isFolder(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** Uses proc_pid_mountinfo(5), which also lists bind mounts. Its fifth field is the path, with octal escapes. */
function isMountPoint(path: string): boolean {
  if (!isFolder(path)) return false;
  const real = realpathSync(path);
  return readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .some((line) => {
      const place = line.split(' ')[4] ?? '';
      return (
        place.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))) === real
      );
    });
}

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
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { createSubvolume } from '../../../apps/storage/pool/btrfs.ts';
import { isObject, parseJson } from '../../../base/json.ts';
import { hasProgram, isOnBtrfs, unmountedProblem } from '../../../lithos/volumes/pool.ts';
import { inspectFolder, readVolumeRecord, recordPathOf } from '../../../lithos/volumes/record.ts';
import { certificatesFolder, prepareForCertificates } from './certificates.ts';
import { holdersOf, stopCommand } from './holders.ts';
import { agentConfigFile, isMachineOf, namesOf } from './host.ts';
import { isBelow, type Manifest } from './manifest.ts';
import { claimOwners, type Owners } from './owners.ts';
import { type Place, type Plan, planRestore } from './plan.ts';
import { unpackBackup } from './read.ts';
import { keepRestoredReleases } from './releases.ts';
import type { Services } from './services.ts';
import { carriedOver, continueState, isStateFolder } from './state-folder.ts';
import { isLeftByRestore, isThere, type Swap, swapAll, undoInterrupted } from './swap.ts';
import { appSandboxOn, volumesDirOf } from './volumes.ts';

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
  /** The text that verwalter.yaml gets instead of the saved one. */
  readonly agentConfig?: string | undefined;
  readonly nowMs: number;
}

export interface Restored {
  /** Where the replaced files are now. */
  readonly kept: readonly string[];
  readonly isSameMachine: boolean;
  /** Containers that are not apps and were running with a replaced folder. */
  readonly stale: readonly { readonly container: string; readonly path: string }[];
  /** Services that do not start. */
  readonly failed: readonly string[];
}

/** What would be replaced or created on this host. Throws if `only` names something that is not in the backup. */
export function planFor(base: string, manifest: Manifest, only: readonly string[]): Plan {
  return planRestore(manifest, only, {
    isSameMachine: isMachineOf(base, manifest),
    volumesDir: volumesDirOf(base),
    has: (path) => isThere(join(base, path)),
    volumeAt(path) {
      if (inspectFolder(join(base, path))?.isEmpty !== false) return null;
      const record = readVolumeRecord(join(base, path));
      return record === null || record === 'unreadable' ? 'unrecorded' : record;
    },
  });
}

/** Such a container would go on writing to the former folder, and these writes would be gone at its next start. */
export function volumesInUse(base: string, places: readonly Place[]): readonly string[] {
  return places.flatMap(({ to, volume }) => {
    if (volume === undefined) return [];
    const { app, name } = volume;
    return holdersOf(base, to).map((holder) => {
      const command = stopCommand(base, app, holder);
      const advice = command === null ? 'Wait until it has ended.' : `Stop it first: ${command}`;
      return `${holder} is running with the volume ${app}/${name}. ${advice}`;
    });
  });
}

function refuseVolumesInUse(base: string, places: readonly Place[]): void {
  const lines = volumesInUse(base, places);
  if (lines.length > 0) throw new Error([...lines, 'To restore only other files, name them with --only.'].join('\n'));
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
  const isSameMachine = isMachineOf(base, manifest);
  const { places } = planFor(base, manifest, options.only);
  const claims: Owners[] = [];
  let targets: readonly Target[] = [];
  let isStopped = false;
  try {
    refuseVolumesInUse(base, places);
    const unmounted = unmountedProblem(join(base, volumesDirOf(base)));
    if (unmounted !== null && places.some(({ volume }) => volume !== undefined)) throw new Error(unmounted);
    if (places.some(({ path }) => isBelow(path, certificatesFolder))) prepareForCertificates(base);
    targets = places.flatMap((place) => {
      const owners = claimOwners(base, manifest, place);
      claims.push(owners);
      return targetsOf(place, owners, options, stamp);
    });
    for (const place of places) closeAppFolder(base, place);
    await unpack(targets, options);
    const unpacked = (path: string): string | null => {
      const target = targets.find((each) => each.kind === 'files' && isBelow(path, each.path));
      return target === undefined ? null : target.restored + path.slice(target.path.length);
    };
    const config = unpacked(agentConfigFile);
    if (config !== null && options.agentConfig !== undefined)
      writeFileSync(config, options.agentConfig, { flush: true });
    const stale = staleContainers(base, places);
    // The agent writes no volume. After the loss of a host, the cluster may need it for a majority.
    isStopped = places.some(({ to }) => !isBelow(to, volumesDirOf(base)));
    if (isStopped) services.stop();
    for (const { kind, current, restored } of targets) {
      if (kind === 'files' && isFolder(restored) && isStateFolder(restored))
        continueState(restored, { former: current, isSameMachine });
    }
    keepRestoredReleases(base, manifest, unpacked);
    // A container may have started meanwhile. None can start while its volume is away.
    swapAll(targets.flatMap(swapsOf), journal, () => refuseVolumesInUse(base, places));
    for (const target of targets) if (target.isMount) finishMount(target);
    isStopped = false;
    const kept = targets.filter((target) => isThere(target.kept)).map((target) => target.kept);
    return { kept, isSameMachine, stale, failed: services.start() };
  } catch (error) {
    for (const { restored, kept, isMount } of targets) {
      rmSync(restored, { recursive: true, force: true });
      if (isMount && isFolder(kept) && readdirSync(kept).length === 0) rmdirSync(kept);
    }
    for (const { release } of claims) release();
    const failed = isStopped ? services.start() : [];
    const more = failed.length === 0 ? '' : `; and a service does not start again: ${failed.join('; ')}`;
    throw new Error(`nothing was restored: ${(error as Error).message}${more}`);
  }
}

/** Keeps the users of the host away from set-id files of a volume until lithos does so at the next start. */
function closeAppFolder(base: string, { to, volume }: Place): void {
  if (volume === undefined || appSandboxOn(base, volume.app)?.allowImageMode === false) return;
  const folder = join(base, to.slice(0, to.indexOf(`/${volume.app}/${volume.name}`)), volume.app);
  mkdirSync(folder, { recursive: true });
  if ((statSync(folder).mode & 0o007) !== 0) chmodSync(folder, 0o700);
}

async function unpack(targets: readonly Target[], options: RestoreOptions): Promise<void> {
  const { base } = options;
  for (const { restored, kept, isSubvolume } of targets) {
    if (isThere(kept)) throw new Error(`${kept} exists already`);
    rmSync(restored, { recursive: true, force: true });
    mkdirSync(dirname(restored), { recursive: true });
    if (isSubvolume && isOnBtrfs(dirname(restored)) && hasProgram('btrfs')) {
      await createSubvolume(restored);
      chmodSync(restored, 0o700);
    }
  }
  const places = new Map(targets.map(({ path, restored, idOf }) => [path, { place: restored, idOf }]));
  await unpackBackup({ ...options, places, users: namesOf(base, 'passwd'), groups: namesOf(base, 'group') });
  for (const target of targets) if (target.kind === 'record') markRestored(target);
}

/** Tells the tree that the operator wants this copy. A backup without a record continues the one of this host. */
function markRestored({ current, restored }: Target): void {
  const text = readFileSync(isThere(restored) ? restored : current, 'utf8');
  let marked = text;
  try {
    const record = parseJson(text);
    // This host's record says nothing about the owners of the restored files.
    const unknown = isThere(restored)
      ? {}
      : { owner: undefined, hadRoot: undefined, former: undefined, fresh: undefined };
    if (isObject(record)) marked = `${JSON.stringify({ ...record, ...unknown, restored: true })}\n`;
  } catch {
    // A damaged record must not block the data. The volume then waits for `stellwerk volumes move`.
  }
  writeFileSync(restored, marked, { mode: 0o644, flush: true });
}

function staleContainers(base: string, places: readonly Place[]): Restored['stale'] {
  return places
    .filter(({ to, volume }) => volume === undefined && !isBelow(to, certificatesFolder))
    .flatMap(({ to }) => holdersOf(base, to).map((container) => ({ container, path: to })));
}

interface Target extends Pick<Owners, 'idOf'> {
  readonly kind: 'files' | 'volume' | 'record';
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
  /** On btrfs, a whole volume becomes a subvolume, so that it can have snapshots. */
  readonly isSubvolume: boolean;
}

/** The record of a volume comes after its folder, so that it never describes a folder that is incomplete. */
function targetsOf(
  { path, to, volume }: Place,
  { idOf }: Owners,
  { base, manifest }: RestoreOptions,
  stamp: string,
): readonly Target[] {
  const target = (kind: Target['kind'], saved: string, current: string): Target => {
    const isMount = isMountPoint(current);
    const beside = isMount ? `${current}/` : current;
    const [restored, kept] = [`${beside}.restoring`, `${beside}.before-restore-${stamp}`];
    const isSubvolume = kind === 'volume' && volume?.isWhole === true && !isMount;
    return { kind, path: saved, current, isMount, isSubvolume, restored, kept, idOf };
  };
  const current = join(base, to);
  if (volume === undefined) return [target('files', path, current)];
  const record = target('record', recordPathOf(path), recordPathOf(current));
  const isSaved = manifest.entries.some((entry) => entry.path === record.path && entry.kind === 'file');
  return [target('volume', path, current), ...(volume.isWhole && (isSaved || isThere(record.current)) ? [record] : [])];
}

function swapsOf({ kind, current, restored, kept, isMount }: Target): readonly Swap[] {
  const carried = kind === 'files' && isFolder(restored) ? carriedOver(current, restored) : [];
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

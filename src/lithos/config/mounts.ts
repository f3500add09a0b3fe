import { lstatSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import type { LoadedConfig } from '../../config/load.ts';
import { isBelow, normalPath } from '../../config/paths.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import { type Mounted, type Resolved, resolveInView, type View } from '../../config/view.ts';
import type { Mount } from '../../native/container.ts';
import type { Preparation } from '../instance/desired.ts';
import { mayWrite } from '../volumes/owners.ts';
import { volumeOfRecord } from '../volumes/record.ts';
import type { ContainerConfig, Volume } from './container.ts';
import { hostIdsOf, type Identity, outside } from './identity.ts';
import { type SandboxConfig, volumesPath } from './sandbox.ts';

export interface MountPlan {
  /** The standard mounts, followed by the volumes in order of mount point length. */
  readonly mounts: readonly Mount[];
  readonly preparations: readonly Preparation[];
  readonly view: View;
  readonly problems: readonly ConfigProblem[];
  /** Mount points of volumes that cannot be mounted. Their contents are unknown. */
  readonly unknown: ReadonlySet<string>;
}

/** Folders that are mounted in every container and must therefore exist in its image. */
const special = ['dev', 'sys', 'proc'] as const;
/** A tmpfs in the private /dev. It is the only mount point allowed below the file systems created at start. */
const sharedMemory = '/dev/shm';

interface MountContext {
  readonly sandbox: LoadedConfig<SandboxConfig>;
  readonly container: LoadedConfig<ContainerConfig>;
  readonly identity: Identity;
  readonly imageRoot: string;
  /** The instance's folder on the host. */
  readonly stateDir: string;
  /** The user that starts containers. */
  readonly hostUid: number;
  readonly devfsDir: string | null;
}

interface Source {
  readonly mount: Omit<Mount & { kind: 'bind' }, 'target'> | Omit<Mount & { kind: 'tmpfs' }, 'target'>;
  readonly mounted: Mounted;
  /** Null if this cannot be known in advance, or if the source will be created. */
  readonly isFolder: boolean | null;
  readonly preparations: readonly Preparation[];
}

/** Plans the mounts and reports those that are impossible. Changes nothing on the host. */
export function planMounts(context: MountContext): MountPlan {
  const { container, imageRoot } = context;
  const problems: ConfigProblem[] = [];
  const mounts: Mount[] = [];
  const preparations: Preparation[] = [];
  const mounted = new Map<string, Mounted>();
  const unknown = new Set<string>();
  const view: View = { root: imageRoot, mounts: mounted };
  for (const kind of special) {
    const target = `/${kind}`;
    const reason = folderProblem(resolveInView(view, target), target);
    if (reason !== null) problems.push(container.problemAt('', `image ${imageRoot}: ${reason}`));
    if (kind === 'dev' && context.devfsDir !== null) {
      mounts.push(devices(context.devfsDir), { kind: 'pts', target: '/dev/pts' });
    } else mounts.push({ kind, target });
    mounted.set(target, { kind: 'made' });
  }
  const volumes = [...container.value.volumes]
    .filter(([target]) => target !== '/')
    .sort(([a], [b]) => a.length - b.length);
  for (const [target, volume] of volumes) {
    const key = `volumes.${target}`;
    const place = resolveInView(view, target);
    const source = sourceOf(context, volume, place);
    if (place.kind === 'made' && unknown.has(place.mount)) continue;
    const isSound = !('problem' in source);
    const reason = isSound ? placeProblem(place, target, source) : source.problem;
    if (!isSound || reason !== null || place.kind === 'refused') {
      problems.push(container.problemAt(key, reason ?? ''));
      const path = place.kind === 'refused' ? target : place.path;
      if (mounted.has(path)) continue;
      mounted.set(path, { kind: 'made' });
      unknown.add(path);
      continue;
    }
    mounts.push({ ...source.mount, target });
    mounted.set(place.path, source.mounted);
    preparations.push(...source.preparations);
  }
  // Prepare parents first: emptying a parent later would remove its children.
  preparations.sort((a, b) => a.path.length - b.path.length);
  return { mounts, preparations, view, problems, unknown };
}

/** Returns why the target cannot be a mount point for a folder, or null if it can. */
function folderProblem(place: Resolved, target: string): string | null {
  if (place.kind === 'refused') return `mount point ${target} is missing (${place.reason})`;
  if (place.kind === 'made') return `mount point ${target} is in ${place.mount}, which is made at the start`;
  return place.stats.isDirectory() ? null : `mount point ${target} is not a folder`;
}

function placeProblem(place: Resolved, target: string, source: Source): string | null {
  if (place.kind === 'made' && place.path === sharedMemory) return null;
  if (place.kind !== 'refused' && special.some((name) => place.path === `/${name}`)) {
    return `${target} is mounted for every container`;
  }
  if (place.kind !== 'found' || source.isFolder !== false) return folderProblem(place, target);
  return place.stats.isDirectory() ? `mount point ${target} is a folder, but the volume is a file` : null;
}

function sourceOf(context: MountContext, volume: Volume, place: Resolved): Source | { readonly problem: string } {
  const { sandbox } = context;
  switch (volume.tag) {
    case 'Readonly':
      return hostSource(context, volume.value, [sandbox.value.readonlyPaths, sandbox.value.writablePaths], null);
    case 'Persistent':
      return hostSource(context, volume.value.path, [sandbox.value.writablePaths], { ...volume.value, place });
    case 'Tmpfs':
      return {
        mount: { kind: 'tmpfs', sizeBytes: volume.value.size, mode: volume.value.mode },
        mounted: { kind: 'made' },
        isFolder: true,
        preparations: [],
      };
    case 'Statedir': {
      // Use a subfolder so that the program cannot access the knot's files.
      const path = normalPath(join(context.stateDir, 'volume', volume.value.path));
      const folder = folderPreparation(context, volume.value, context.stateDir, path, true);
      if ('problem' in folder) return folder;
      return {
        mount: { kind: 'bind', source: folder.path, readonly: false, exec: false, base: context.stateDir },
        mounted: { kind: 'made' },
        isFolder: true,
        preparations: [folder],
      };
    }
    default:
      return volume satisfies never;
  }
}

interface FolderWish {
  readonly mode: number;
  readonly user: number;
  readonly group: number;
}

function folderPreparation(
  { identity, hostUid, sandbox }: MountContext,
  wish: FolderWish,
  base: string,
  path: string,
  fresh: boolean,
): (Preparation & { kind: 'folder' }) | { readonly problem: string } {
  const same = isIdMapped(sandbox.value, path);
  const uid = same ? wish.user : outside(identity.uidMap, wish.user);
  const gid = same ? wish.group : outside(identity.gidMap, wish.group);
  if (uid === null) return { problem: `user ${wish.user} is not in uid-map` };
  if (gid === null) return { problem: `group ${wish.group} is not in gid-map` };
  if (hostUid !== 0 && uid !== hostUid) {
    return { problem: `user ${wish.user} is uid ${uid} outside, which only root may give a folder to` };
  }
  return { kind: 'folder', base, path, mode: wish.mode, uid, gid, fresh };
}

/** Maps a virtual path to a host path, using the longest prefix of whole components. */
function hostSource(
  context: MountContext,
  virtual: string,
  maps: readonly ReadonlyMap<string, string>[],
  persistent: (FolderWish & { readonly mkdir: boolean; readonly place: Resolved }) | null,
): Source | { readonly problem: string } {
  const found = maps.map((map) => longestPrefix(map, virtual)).find((prefix) => prefix !== null);
  if (found === undefined || found === null) {
    const key = persistent === null ? 'readonly-paths' : 'writable-paths';
    return { problem: `Can't find volume for ${virtual} in ${key} of ${context.sandbox.file}` };
  }
  const rest = virtual.slice(found.virtual === '/' ? 0 : found.virtual.length);
  if (persistent !== null && found.virtual === volumesPath && context.sandbox.value.volumesDir !== null) {
    return ownVolume(context, found.host, rest, persistent.place);
  }
  let base: string;
  try {
    base = realpathSync(found.host);
  } catch (error) {
    return { problem: `${found.host} (of ${context.sandbox.file}): ${(error as NodeJS.ErrnoException).code}` };
  }
  const source = rest === '' || rest === '/' ? base : join(base, rest);
  const link = symlinkBetween(base, source);
  if (link !== null) return { problem: `${link} is a symbolic link; below ${found.host} none is followed` };
  const isFolder = kindOf(source);
  const beneath: Preparation = { kind: 'beneath', base, path: source };
  const ids = isIdMapped(context.sandbox.value, source) ? { idMapped: true } : {};
  if (isFolder === null) {
    if (persistent?.mkdir !== true) return { problem: `${source} is not there on the host` };
    const folder = folderPreparation(context, persistent, base, source, false);
    if ('problem' in folder) return folder;
    return {
      mount: { kind: 'bind', source, readonly: false, exec: false, base, ...ids },
      mounted: { kind: 'made' },
      isFolder: true,
      preparations: [folder, beneath],
    };
  }
  const readonly = persistent === null;
  const exec = readonly && mayExecute(context.sandbox.value, source);
  const folderWish = persistent?.mkdir === true ? folderPreparation(context, persistent, base, source, false) : null;
  if (folderWish !== null && 'problem' in folderWish) return folderWish;
  return {
    mount: { kind: 'bind', source, readonly, exec, base, ...ids },
    mounted: { kind: 'bind', source, exec },
    isFolder,
    preparations: folderWish === null ? [beneath] : [folderWish, beneath],
  };
}

/** In the image mode, a new volume is like the image's folder, unless the program could not write to that. */
function newVolume({ identity: { uid: user, gid: group }, container }: MountContext, place: Resolved): FolderWish {
  if (!container.value.imageMode || place.kind !== 'found' || place.mount !== null) return { mode: 0o700, user, group };
  const { uid, gid } = place.stats;
  const mode = place.stats.mode & 0o1777;
  const isUsable = mayWrite({ uid, gid, mode }, user, [group, ...container.value.supplementaryGroups]);
  return isUsable ? { mode, user: uid, group: gid } : { mode: mode | 0o700, user, group };
}

/** A folder in `volumes-dir`. Its first start creates it. */
function ownVolume(
  context: MountContext,
  base: string,
  rest: string,
  place: Resolved,
): Source | { readonly problem: string } {
  if (rest.length < 2) return { problem: `expected ${volumesPath}/NAME` };
  if (volumeOfRecord(rest.slice(1)) !== null) return { problem: `${rest.slice(1)} is the record of a volume` };
  const source = join(base, rest);
  const folder = folderPreparation(context, newVolume(context, place), base, source, false);
  if ('problem' in folder) return folder;
  const idMapped = isIdMapped(context.sandbox.value, source);
  const exec = context.sandbox.value.allowImageMode;
  // Set-id files have no effect in a container, but would have on the host. Old kernels mount with the container's ids.
  const access = exec ? { onlyFor: hostIdsOf(context.identity)[0]?.gid ?? 0 } : {};
  return {
    mount: { kind: 'bind', source, readonly: false, exec, base, idMapped },
    mounted: { kind: 'made', exec },
    isFolder: true,
    preparations: [{ kind: 'base', path: base, ...access }, folder],
  };
}

function longestPrefix(
  map: ReadonlyMap<string, string>,
  path: string,
): { readonly virtual: string; readonly host: string } | null {
  let best: { virtual: string; host: string } | null = null;
  for (const [virtual, host] of map) {
    if (isBelow(path, virtual) && (best === null || virtual.length > best.virtual.length)) best = { virtual, host };
  }
  return best;
}

/** Mounts the operator's /dev, as created by `lithos mkdev`. The container still gets private terminals. */
function devices(source: string): Mount {
  return {
    kind: 'bind',
    source,
    target: '/dev',
    readonly: true,
    exec: false,
    devices: true,
  };
}

function isIdMapped({ idmappedPaths }: SandboxConfig, source: string): boolean {
  return isBelowAny(source, idmappedPaths);
}

/** Whether programs in this host folder may be executed. Links in the operator's configured paths are trusted. */
function mayExecute({ executablePaths }: SandboxConfig, source: string): boolean {
  return isBelowAny(source, executablePaths);
}

function isBelowAny(source: string, paths: readonly string[]): boolean {
  return paths.some((path) => {
    try {
      return isBelow(source, realpathSync(path));
    } catch {
      return false;
    }
  });
}

/** Returns the first symbolic link between `base` (exclusive) and `path`, or null. */
export function symlinkBetween(base: string, path: string): string | null {
  let at = base;
  for (const part of path.slice(base.length).split('/')) {
    if (part === '') continue;
    at = join(at, part);
    try {
      const stats = lstatSync(at, { throwIfNoEntry: false });
      if (stats === undefined) return null;
      if (stats.isSymbolicLink()) return at;
    } catch {
      return null;
    }
  }
  return null;
}

function kindOf(path: string): boolean | null {
  try {
    return lstatSync(path).isDirectory();
  } catch {
    return null;
  }
}

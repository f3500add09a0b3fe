import type { Filling, Mount as NativeMount } from '../../native/container.ts';
import type { Volume } from '../config/volumes.ts';

type Mount = NativeMount | Filling;

// The mounts of a container.

/** The host folders that back volumes. */
export interface VolumePlaces {
  /** Mounted at /work. */
  readonly project: string;
  /** Setting `external-volumes`: the folders for /volumes/NAME. */
  readonly externalVolumes: ReadonlyMap<string, string>;
  /** The build cache, for !CacheDir. */
  readonly cache: string;
  /** Folder of the persistent volumes. */
  readonly volumes: string;
  /** Folder of the program itself, for !VaggaBin. */
  readonly programs: string;
  /** The root folder of each other container that is built, for !Container and !Snapshot. */
  readonly roots: ReadonlyMap<string, string>;
  /** Persistent volumes that this command initializes. They have a temporary name until it succeeds. */
  readonly initialising: ReadonlySet<string>;
}

export interface MountRequest {
  /** The image's root folder. */
  readonly root: string;
  readonly volumes: ReadonlyMap<string, Volume>;
  readonly resolvConf: string | null;
  readonly hostsFile: string | null;
  /** The source of the name resolution mounts; default: the host's files in /etc. */
  readonly resolverSource?: string;
  readonly hostsSource?: string;
  /** Exposes all of /proc, so that vagga can run inside. Not for real root, who could control the host through it. */
  readonly unmaskedProc: boolean;
  readonly places: VolumePlaces;
  /** Whether a host path exists. */
  readonly exists: (path: string) => boolean;
}

/** A host folder to create before mounting, owned by the container's root. */
export interface NeededFolder {
  readonly path: string;
}

export type MountPlan =
  | { readonly kind: 'plan'; readonly mounts: readonly Mount[]; readonly folders: readonly NeededFolder[] }
  /** Exit code 124. */
  | { readonly kind: 'problem'; readonly problem: string };

const hundredMiB = 100 * 1024 ** 2;
const noFiles = new Map<string, string | null>();

/** Mounted unless the configuration has another volume at the same path. */
const defaultVolumes: ReadonlyMap<string, Volume> = new Map<string, Volume>([
  ['/tmp', { tag: 'Tmpfs', value: { size: hundredMiB, mode: 0o1777, subdirs: new Map(), files: noFiles } }],
  [
    '/run',
    {
      tag: 'Tmpfs',
      value: { size: hundredMiB, mode: 0o755, subdirs: new Map([['shm', { mode: 0o1777 }]]), files: noFiles },
    },
  ],
]);

/** The mounts of every process in a root, including build steps. */
export function baseMounts(project: string, unmaskedProc: boolean): readonly Mount[] {
  return [
    { kind: 'bind', source: '/dev', target: '/dev', readonly: false, exec: true, devices: true },
    { kind: 'pts', target: '/dev/pts' },
    { kind: 'proc', target: '/proc', unmasked: unmaskedProc },
    { kind: 'sys', target: '/sys' },
    { kind: 'bind', source: project, target: '/work', readonly: false, exec: true },
  ];
}

export function planMounts(request: MountRequest): MountPlan {
  const all = [...new Map([...defaultVolumes, ...request.volumes])].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  const mounts: Mount[] = [...baseMounts(request.places.project, request.unmaskedProc)];
  const folders: NeededFolder[] = [];
  for (const [target, volume] of all) {
    const planned = planVolume(target, volume, request);
    if ('problem' in planned) return { kind: 'problem', problem: planned.problem };
    mounts.push(...planned.mounts);
    folders.push(...planned.folders);
  }
  const writable = all.filter(([, volume]) => isWritable(volume)).map(([target]) => target);
  for (const [source, target] of [
    [request.resolverSource ?? '/etc/resolv.conf', request.resolvConf],
    [request.hostsSource ?? '/etc/hosts', request.hostsFile],
  ] as const) {
    if (target === null || !request.exists(source)) continue;
    const coveredBy = all
      .map(([at]) => at)
      .filter((at) => isBelow(target, at))
      .at(-1);
    if (coveredBy === undefined ? !request.exists(`${request.root}${target}`) : !writable.includes(coveredBy)) continue;
    if (coveredBy !== undefined) mounts.push({ kind: 'file', target, mode: 0o644 });
    mounts.push({ kind: 'bind', source, target, readonly: true, exec: false });
  }
  return { kind: 'plan', mounts, folders };
}

type Planned =
  { readonly mounts: readonly Mount[]; readonly folders: readonly NeededFolder[] } | { readonly problem: string };

function planVolume(target: string, volume: Volume, request: MountRequest): Planned {
  const { root, places } = request;
  const only = (...mounts: readonly Mount[]): Planned => ({ mounts, folders: [] });
  const bind = (source: string, readonly: boolean): Mount => ({ kind: 'bind', source, target, readonly, exec: true });
  const otherRoot = (name: string): string | { readonly problem: string } =>
    places.roots.get(name) ?? { problem: `mount ${target}: container ${name} is not built` };
  switch (volume.tag) {
    case 'Tmpfs': {
      const { size, mode, subdirs, files } = volume.value;
      return only(
        { kind: 'tmpfs', target, sizeBytes: size, mode },
        ...[...subdirs]
          .sort(byName)
          .map(([path, sub]): Mount => ({ kind: 'folder', target: join(target, path), mode: sub.mode })),
        ...[...files]
          .sort(byName)
          .map(([path, text]): Mount => ({ kind: 'file', target: join(target, path), mode: 0o644, text: text ?? '' })),
      );
    }
    case 'BindRW':
    case 'BindRO': {
      if (isBelow(`${volume.value}/`, ownRoot)) return bindOwn(target, volume, request);
      if (volume.value.startsWith(`${cacheFolder}/`)) {
        const path = join(places.cache, volume.value.slice(cacheFolder.length));
        return { mounts: [bind(path, volume.tag === 'BindRO')], folders: [{ path }] };
      }
      const source = hostPath(volume.value, places);
      if (source === null) {
        return { problem: `mount !${volume.tag} ${target}: ${volume.value}: settings name no such external volume` };
      }
      return only(bind(source, volume.tag === 'BindRO'));
    }
    case 'CacheDir': {
      const name = volume.value;
      if (name === '') return { problem: 'mount !CacheDir: path must not be empty' };
      if (name.startsWith('/')) return { problem: `mount !CacheDir ${name}: path must not be absolute` };
      if (name.split('/').includes('..')) return { problem: `mount !CacheDir ${name}: path must not contain ..` };
      const source = join(places.cache, name);
      return { mounts: [bind(source, false)], folders: [{ path: source }] };
    }
    case 'Empty':
      return only({ kind: 'tmpfs', target, sizeBytes: 1, mode: 0, sealed: true });
    case 'VaggaBin':
      return only(bind(places.programs, true));
    case 'Snapshot': {
      const { size, container, ownerUid, ownerGid } = volume.value;
      const from = container === null ? root : otherRoot(container);
      if (typeof from !== 'string') return from;
      return only(
        { kind: 'tmpfs', target, sizeBytes: size, mode: 0o755 },
        {
          kind: 'copy',
          source: join(from, target),
          target,
          ...(ownerUid === null ? {} : { uid: ownerUid }),
          ...(ownerGid === null ? {} : { gid: ownerGid }),
          // Changing the owner requires a copy.
          overlay: ownerUid === null && ownerGid === null,
        },
      );
    }
    case 'Container': {
      const from = otherRoot(volume.value);
      return typeof from === 'string' ? only(bind(from, true)) : from;
    }
    case 'Persistent': {
      const { name, ownerUid, ownerGid } = volume.value;
      const source = join(places.volumes, places.initialising.has(name) ? `.tmp.${name}` : name);
      const owner: readonly Mount[] =
        ownerUid === 0 && ownerGid === 0 ? [] : [{ kind: 'folder', target, mode: 0o755, uid: ownerUid, gid: ownerGid }];
      return { mounts: [bind(source, false), ...owner], folders: [{ path: source }] };
    }
    default:
      return volume satisfies never;
  }
}

/** The paths of the container's root and the cache while the original vagga mounts volumes. */
const ownRoot = '/vagga/root';
const cacheFolder = '/vagga/cache';

/**
 * Binds a folder of the container to a second path. The source is another volume, or the image, which stays unchanged.
 */
function bindOwn(target: string, { tag, value }: Extract<Volume, { value: string }>, request: MountRequest): Planned {
  const path = value.slice(ownRoot.length) || '/';
  const volumes = new Map([...defaultVolumes, ...request.volumes]);
  const at = [...volumes.keys()]
    .filter((each) => path === each || isBelow(path, each))
    .sort()
    .at(-1);
  const volume = at === undefined ? undefined : volumes.get(at);
  if (at === undefined || volume === undefined) {
    return {
      mounts: [{ kind: 'bind', source: join(request.root, path), target, readonly: true, exec: true }],
      folders: [],
    };
  }
  const source = volume.tag === 'BindRW' || volume.tag === 'BindRO' ? hostPath(volume.value, request.places) : null;
  if (source === null) return { problem: `mount !${tag} ${target}: ${value} is inside the !${volume.tag} at ${at}` };
  const readonly = tag === 'BindRO' || volume.tag === 'BindRO';
  return {
    mounts: [{ kind: 'bind', source: join(source, path.slice(at.length)), target, readonly, exec: true }],
    folders: [],
  };
}

/** The host path for /work/… or /volumes/NAME/…; null if there is no such volume. */
export function hostPath(path: string, places: Pick<VolumePlaces, 'project' | 'externalVolumes'>): string | null {
  const [, first = '', ...rest] = path.split('/');
  if (first === 'work') return join(places.project, rest.join('/'));
  const external = first === 'volumes' ? places.externalVolumes.get(rest[0] ?? '') : undefined;
  return external === undefined ? null : join(external, rest.slice(1).join('/'));
}

function isWritable(volume: Volume): boolean {
  return !['BindRO', 'Empty', 'VaggaBin', 'Container'].includes(volume.tag);
}

function isBelow(path: string, folder: string): boolean {
  return folder === '/' || path.startsWith(`${folder}/`);
}

function join(folder: string, path: string): string {
  return `${folder.replace(/\/+$/, '')}/${path.replace(/^\/+/, '')}`.replace(/(.)\/$/, '$1');
}

function byName([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

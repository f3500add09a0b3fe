import { dirname, join } from 'node:path';
import type { Filling, Mount } from '../../native/container.ts';
import { baseMounts } from '../run/mounts.ts';

// The mounts of a capsule. It sees the host's programs read-only, and otherwise only the project's files.

/** Host folders with programs and libraries. A capsule mounts those that exist. */
const hostFolders = ['bin', 'etc', 'gnu', 'lib', 'lib32', 'lib64', 'libx32', 'nix', 'opt', 'sbin', 'usr'];
/** These files list host ids. In a capsule, all mapped ids are available. */
const hiddenFiles = ['/etc/subuid', '/etc/subgid'];
const runTmpfsBytes = 100 * 1024 ** 2;

export const capsulePath = '/vagga/bin:/bin';

export interface CapsulePlaces {
  /** Mounted at /work. */
  readonly project: string;
  readonly storage: string;
  readonly cache: string;
  /** `.vagga` of the project. */
  readonly base: string;
  /** Mounted at /volumes/NAME. */
  readonly externalVolumes: ReadonlyMap<string, string>;
  /** The paths of Node and of this package, which provide `vagga` in the capsule. */
  readonly node: string;
  readonly program: string;
}

export interface CapsuleHost {
  readonly exists: (path: string) => boolean;
  /** realpath(3) */
  readonly real: (path: string) => string;
  readonly text: (path: string) => string;
}

/** The mount points and mounts of a capsule. `folders` and `files` are paths inside it. */
export interface CapsulePlan {
  readonly folders: readonly string[];
  readonly files: ReadonlyMap<string, { readonly text: string; readonly mode: number }>;
  /** `skeleton` is the host folder that contains the mount points. */
  readonly mounts: (skeleton: string) => readonly (Mount | Filling)[];
}

export function planCapsule(places: CapsulePlaces, host: CapsuleHost): CapsulePlan {
  const bind = (source: string, target: string, readonly: boolean): Mount => ({
    kind: 'bind',
    source,
    target,
    readonly,
    exec: true,
  });
  const programs = hostFolders.filter((name) => host.exists(`/${name}`));
  const hidden = hiddenFiles.filter((file) => host.exists(file));
  const isInProject = (path: string): boolean => path === places.project || path.startsWith(`${places.project}/`);
  // Links in the project refer to these exact paths.
  const outside = [...new Set([places.storage, places.cache])].filter((path) => !isInProject(path));
  const ours: readonly (readonly [string, string])[] = [
    [places.base, '/vagga/base'],
    [places.storage, '/vagga/storage'],
    [places.cache, '/vagga/cache'],
    ...outside.map((path) => [path, path] as const),
    ...[...places.externalVolumes].map(([name, path]) => [path, join('/volumes', name)] as const),
  ];
  const empty = '/vagga/empty';
  return {
    folders: [
      ...programs.map((name) => `/${name}`),
      ...['/dev', '/proc', '/sys', '/tmp', '/run', '/work', '/vagga/bin', '/vagga/lib', '/volumes'],
      ...ours.map(([, target]) => target),
    ],
    files: new Map([
      [empty, { text: '', mode: 0o644 }],
      ['/vagga/bin/node', { text: '', mode: 0o755 }],
      [
        '/vagga/bin/vagga',
        { text: '#!/bin/sh\nexec /vagga/bin/node /vagga/lib/bin/stellwerk.js vagga "$@"\n', mode: 0o755 },
      ],
    ]),
    mounts: (skeleton) => [
      ...programs.map((name) => bind(host.real(`/${name}`), `/${name}`, true)),
      ...hidden.map((file) => bind(join(skeleton, empty), file, true)),
      // Unmasked, because nested containers mount /proc, and the kernel refuses a mount that would reveal more.
      ...baseMounts(places.project, true),
      { kind: 'tmpfs', target: '/tmp', sizeBytes: runTmpfsBytes, mode: 0o1777 },
      { kind: 'tmpfs', target: '/run', sizeBytes: runTmpfsBytes, mode: 0o755 },
      { kind: 'folder', target: '/run/shm', mode: 0o1777 },
      ...resolver(host),
      bind(host.real(places.node), '/vagga/bin/node', true),
      bind(places.program, '/vagga/lib', true),
      ...ours.flatMap(([source, target]) => [...emptyFoldersTo(target), bind(source, target, false)]),
    ],
  };
}

/** Creates the mount point for a path below a folder that is empty in the capsule. */
function emptyFoldersTo(path: string): readonly Filling[] {
  const top = ['/tmp', '/run'].find((folder) => path.startsWith(`${folder}/`));
  if (top === undefined) return [];
  const folders: string[] = [];
  for (let folder = path; folder !== top; folder = dirname(folder)) folders.unshift(folder);
  return folders.map((target) => ({ kind: 'folder', target, mode: 0o755 }));
}

/** /run is empty in the capsule. If /etc/resolv.conf links into it, recreates the target there. */
function resolver(host: CapsuleHost): readonly Filling[] {
  const file = '/etc/resolv.conf';
  if (!host.exists(file)) return [];
  const real = host.real(file);
  if (!real.startsWith('/run/')) return [];
  return [...emptyFoldersTo(dirname(real)), { kind: 'file', target: real, mode: 0o644, text: host.text(real) }];
}

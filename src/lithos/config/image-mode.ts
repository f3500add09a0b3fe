// The image mode: a writable root with the image's owners, and a program that may be root of its id range.
import { join } from 'node:path';
import type { LoadedConfig } from '../../config/load.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import { resolveInView, type View } from '../../config/view.ts';
import type { Filling, Mount } from '../../native/container.ts';
import type { ImageModePlan } from '../instance/plan.ts';
import { inRanges, mapId } from './common.ts';
import type { ContainerConfig } from './container.ts';
import type { Identity } from './identity.ts';
import type { SandboxConfig } from './sandbox.ts';

/** Enough to prepare files, change the user and listen. They apply only to the ids and namespaces of the container. */
const rootCapabilities = [
  ...['CHOWN', 'DAC_OVERRIDE', 'FOWNER', 'FSETID', 'KILL'],
  ...['SETUID', 'SETGID', 'SETPCAP', 'NET_BIND_SERVICE', 'SYS_CHROOT'],
];

/** The overlay counts as memory. With this share, a program that fills it gets an error before it is killed. */
const shareOfMemory = 3 / 4;
const overlayBytesWithoutLimit = 2 ** 30;

export function planImageMode(container: ContainerConfig): ImageModePlan | null {
  const { imageMode, overlaySize, memoryLimit, init, restartProcessOnly, idle } = container;
  if (!imageMode) return null;
  return {
    overlayBytes:
      overlaySize ?? (memoryLimit === null ? overlayBytesWithoutLimit : Math.ceil(memoryLimit * shareOfMemory)),
    // The end of process 1 ends its container.
    firstProcess: !init && !restartProcessOnly && !idle,
    rootCapabilities,
  };
}

export function imageModeProblems(
  sandbox: LoadedConfig<SandboxConfig>,
  container: LoadedConfig<ContainerConfig>,
  identity: Identity,
  starterUid: number,
): readonly ConfigProblem[] {
  const problem = container.value.imageMode ? obstacleOf(sandbox, identity, starterUid) : null;
  return problem === null ? [] : [container.problemAt('image-mode', problem)];
}

function obstacleOf(
  { value, file }: LoadedConfig<SandboxConfig>,
  { uidMap, gidMap }: Identity,
  starterUid: number,
): string | null {
  if (!value.allowImageMode) return `needs allow-image-mode: true in ${file}`;
  if (starterUid !== 0) return 'only a tree that runs as root can mount the image';
  // With the capabilities, a program can take every id of the maps, so the container must not choose them.
  if (value.uidMap.length === 0) return `needs id-ranges, or uid-map and gid-map, in ${file}`;
  for (const [map, allowed, key] of [
    [uidMap, value.allowUsers, 'allow-users'],
    [gidMap, value.allowGroups, 'allow-groups'],
  ] as const) {
    if (mapId(map, 0) === null) return `needs a map for id 0 in ${file}`;
    if (map.some(({ outside }) => outside === 0)) return `${file} maps an id to root of the host`;
    const isAllowed = map.every(({ inside, count }) =>
      allowed.some((range) => inRanges([range], inside) && inRanges([range], inside + count - 1)),
    );
    if (!isAllowed) return `a program can take every mapped id, but ${key} of ${file} has only some`;
  }
  return null;
}

/** Adds what the image mode needs to the mounts of a container. */
export function withImageMounts(mounts: readonly Mount[], view: View, hostname: string): readonly (Mount | Filling)[] {
  // An overlay does not name its lower folder in the mount table, where sync looks before it deletes a replaced image.
  // The container's /proc covers this mount.
  const source = join(view.root, 'proc');
  const marker: Mount = { kind: 'bind', source, base: view.root, target: '/proc', readonly: true, exec: false };
  const target = '/etc/hostname';
  const place = resolveInView(view, target);
  const isInImage = place.kind === 'found' && place.path === target && place.mount === null && place.stats.isFile();
  const name: Filling = { kind: 'file', target, mode: 0o644, text: `${hostname}\n` };
  return [marker, ...mounts, ...(isInImage ? [name] : [])];
}

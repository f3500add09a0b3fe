// Decides the writable folders of a program.

import { isBelow } from '../../../config/paths.ts';
import type { Volume } from '../../../lithos/config/container.ts';
import { volumeUseOf } from '../manifest/volume-use.ts';
import type { Ids } from '../sources/source.ts';
import { isScratch } from './image-volumes.ts';
import type { ProgramDraft } from './input.ts';

export function volumesOf(
  { declared, source, tree, own, choose, project }: ProgramDraft,
  [user, group]: Ids,
  memory: number,
): ReadonlyMap<string, Volume> {
  const volumes = new Map<string, Volume>();
  const mountPoint = (key: string, path: string): string => {
    if (tree.find(path)?.kind !== 'file') return tree.makeFolder(path);
    throw project.manifest.errorAt(
      declared.pathOf(key),
      `${path} is a file in the image; only a folder can be mounted`,
    );
  };
  for (const [path, volume] of own.volumes) {
    if (volume.tag !== 'Persistent') volumes.set(tree.find(path) ? tree.resolve(path) : tree.makeFolder(path), volume);
  }
  for (const [path, use] of declared.keys.volumes ?? []) {
    const { name, ...part } = volumeUseOf(use);
    const value = { path: `/volumes/${name}`, mkdir: true, mode: 0o700, user, group, ...part };
    volumes.set(mountPoint(`volumes.${path}`, path), { tag: 'Persistent', value });
    // The program must be able to change the first content of its volume.
    if (declared.keys.mounts?.has(path)) tree.own(path, user, group);
  }
  for (const [path, { size, ...rest }] of (declared.keys.tmpfs && choose('tmpfs')) ?? [])
    volumes.set(mountPoint(`tmpfs.${path}`, path), { tag: 'Tmpfs', value: { size: size ?? memory, ...rest } });
  // The root of an OCI image in the image mode is writable where its author intended.
  const isWritable = source.mode === 'image' && source.kind === 'oci';
  if (isWritable) {
    if (tree.find('/tmp') === undefined) tree.makeFolder('/tmp', { uid: 0, gid: 0, mode: 0o1777, mtime: 0 });
    for (const path of source.data ?? []) if (tree.find(path) === undefined) tree.makeFolder(path);
  }
  for (const path of isWritable ? [] : ['/tmp', '/var/tmp', ...(source.data ?? []), ...(source.scratch ?? [])]) {
    const real = tree.resolve(path);
    // A new file system has no mount points in it.
    if ([...volumes.keys(), '/dev'].some((other) => overlap(real, other)) || tree.find(real)?.kind === 'file') continue;
    volumes.set(tree.makeFolder(real), { tag: 'Tmpfs', value: { size: memory, mode: 0o1777 } });
  }
  const shm = choose('shm');
  if (shm !== null) volumes.set('/dev/shm', { tag: 'Tmpfs', value: { size: shm, mode: 0o1777 } });
  return volumes;
}

/** The key `read-only-paths`. A write to a mount fails unless the manifest allows it, because it would not last. */
export function readOnlyPaths(input: ProgramDraft, volumes: ReadonlyMap<string, Volume>): object {
  const { declared, source, tree, choose, project } = input;
  if (declared.keys.trackedMounts) choose('tracked-mounts');
  const paths = [...(choose('mounts')?.keys() ?? [])].flatMap((point) => {
    const real = tree.resolve(point);
    // This mount is the first content of the volume.
    if (volumes.get(real)?.tag === 'Persistent') return [];
    const above = [...volumes.keys()].find((other) => isBelow(real, other));
    if (above === undefined)
      return source.mode === 'image' && !declared.keys.writableMounts?.includes(point) ? [real] : [];
    if (above !== real) return [real];
    throw project.manifest.errorAt(
      declared.pathOf(`mounts.${point}`),
      `the writable folder ${above} would hide it; choose a path outside it`,
    );
  });
  return paths.length === 0 ? {} : { 'read-only-paths': paths };
}

function overlap(a: string, b: string): boolean {
  return isBelow(a, b) || isBelow(b, a);
}

/** Looks for data that has no volume. */
export function checkData({ declared, source, tree, own, project, warn }: ProgramDraft): void {
  const loose = declared.keys.trackedMounts?.find(
    (path) => !declared.keys.mounts?.has(path) || !declared.keys.volumes?.has(path),
  );
  if (loose !== undefined)
    throw project.manifest.errorAt(
      declared.pathOf('tracked-mounts'),
      `${loose} must be a path in both mounts and volumes`,
    );
  const unmounted = declared.keys.writableMounts?.find((path) => !declared.keys.mounts?.has(path));
  if (unmounted !== undefined)
    throw project.manifest.errorAt(declared.pathOf('writable-mounts'), `${unmounted} must be a path in mounts`);
  const mounted = [...(declared.keys.volumes?.keys() ?? [])].map((path) => tree.resolve(path));
  const isLost = (path: string): boolean => !mounted.some((other) => overlap(tree.resolve(path), other));
  for (const [path, { tag }] of own.volumes) {
    if (tag !== 'Persistent' || !isLost(path)) continue;
    throw project.manifest.errorAt(
      declared.pathOf('volumes'),
      `${own.file} has a persistent volume; add volumes: {${path}: NAME}`,
    );
  }
  // Whoever mounts something else at the path has decided about its content.
  const { tmpfs, mounts } = declared.keys;
  const settled = [
    ...mounted,
    ...[own.volumes, tmpfs, mounts].flatMap((all) => [...(all?.keys() ?? [])]).map((path) => tree.resolve(path)),
  ];
  for (const path of declared.keys.imageVolumes === false || declared.keys.once ? [] : (source.data ?? [])) {
    const real = tree.resolve(path);
    if (settled.some((other) => isBelow(real, other)) || isScratch(path)) continue;
    const parts = mounted.filter((other) => isBelow(other, real)).join(' and ');
    const advice = parts ? `mount a volume at ${path} instead` : `add volumes: {${path}: NAME}`;
    const when =
      declared.keys.keepFiles !== false && source.mode === 'image' ? 'whenever it is replaced' : 'at each restart';
    const rest = parts && `, except ${parts}`;
    warn(`${declared.name} loses the content of ${path} ${when}${rest}. To keep it, ${advice}.`);
  }
}

import { chmodSync, statSync } from 'node:fs';
import { posix, relative, resolve } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { formatDuration } from '../../../base/quantities.ts';
import { isBelow } from '../../../config/paths.ts';
import type { LayerContext } from '../../../oci/layer.ts';
import type { Image, ImageConfig } from '../../../oci/layout.ts';
import { machinePlatform, OtherPlatform } from '../../../oci/platform.ts';
import { isRemote, parseReference } from '../../../oci/reference.ts';
import { stopSignalOf } from '../../../oci/stop-signal.ts';
import { userIds } from '../../../oci/user.ts';
import { variablesOf } from '../../../vagga/build/oci/image-environment.ts';
import type { OpenImage } from '../../../vagga/build/oci/open-image.ts';
import { readFolder } from '../image/read-folder.ts';
import { fromBytes, type Items, Tree } from '../image/tree.ts';
import { architecturesToTry } from './platform.ts';
import { type BuildContext, type Ids, nobody, type Source } from './source.ts';

interface Unpacked {
  readonly config: ImageConfig;
  readonly root: Items;
  /** Folders that do not belong to root. */
  readonly owners: Readonly<Record<string, Ids>>;
}

type Open = (use: (opened: OpenImage, found: Image) => Promise<Unpacked>) => Promise<Unpacked>;

interface LastUse {
  readonly id: string;
  readonly atMs: number;
}

/** `mountPoints`: those of the process's volumes. */
export async function ociSource(context: BuildContext, image: string, mountPoints: readonly string[]): Promise<Source> {
  const { config, root, owners } = await unpacked(context, image);
  const tree = new Tree(root);
  const title = `image ${image}`;
  const words = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  const ports = Object.keys(config.ExposedPorts ?? {}).flatMap((each) => /^(\d+)(?:\/tcp)?$/.exec(each)?.[1] ?? []);
  const data = Object.keys(config.Volumes ?? {});
  const named = userIds(config.User ?? '', (file) => tree.read(file)?.toString() ?? '');
  // Started as root, entry points change to the owner of the data. That needs capabilities, so start as that user.
  const owner = [...mountPoints, ...data].map((path) => owners[tree.resolve(path)]).find(Boolean);
  const stopSignal = stopSignalOf(config);
  if (stopSignal === null)
    context.warn(`The StopSignal of ${title} is invalid and is ignored: ${JSON.stringify(config.StopSignal)}.`);
  return {
    ...{ kind: 'oci', title, origin: title, root, data, entrypoint: config.Entrypoint ?? [] },
    ...(words.length === 0 ? {} : { run: { kind: 'words', words } }),
    ...(ports.length === 1 ? { port: Number(ports[0]) } : {}),
    ...(config.WorkingDir ? { workdir: config.WorkingDir } : {}),
    ...(stopSignal === null || !config.StopSignal ? {} : { stopSignal }),
    ...(named?.uid ? {} : { namedUser: 0 }),
    healthcheck: config.Healthcheck,
    healthcheckShell: config.Shell,
    environ: variablesOf(config),
    user: named?.uid ? [named.uid, named.gid ?? 0] : (owner ?? nobody),
    scratch: scratchFolders(root, owners),
  };
}

/** The image is read-only, but servers expect to write to the folders that it prepares for sockets and caches. */
function scratchFolders(root: Items, owners: Unpacked['owners']): readonly string[] {
  const variable = root.filter(([path]) => /^\/(?:run|var\/(?:run|cache|log))\//.test(path));
  const empty = variable
    .filter(([path, { kind }]) => kind === 'folder' && !variable.some(([other]) => posix.dirname(other) === path))
    .map(([path]) => fromBytes(path))
    .filter((path) => path in owners || posix.dirname(path) === '/var/cache')
    .sort();
  // A tmpfs at /run would hide the prepared folders.
  return empty.some((path) => isBelow(path, '/run')) ? empty : ['/run', ...empty];
}

function unpacked(context: BuildContext, image: string): Promise<Unpacked> {
  const { project, cache, tell } = context;
  const architectures = architecturesToTry(context.hostArchitectures, machinePlatform().architecture);
  const reference = parseReference(image);
  const place = 'place' in reference && !isRemote(reference) ? reference.place : null;
  const path = resolve(project.folder, place ?? '');
  // vagga accepts only paths that are relative to the project.
  const name = place?.startsWith('/') ? image.replace(place, () => `./${relative(project.folder, path)}`) : image;
  const open: Open = async (use) => {
    const { withImage } = await import('../../../vagga/build/oci/unpack-image.ts');
    const places = { project: project.folder, externalVolumes: new Map(), environment: new Map() };
    const [first, second] = architectures;
    const openFor = (architecture: string | undefined): Promise<Unpacked> =>
      withImage({ ...places, cache: cache.downloads() }, name, architecture ?? null, tell, use);
    return openFor(first).catch((error: Error) => {
      if (!(error.cause instanceof OtherPlatform)) throw error;
      if (second !== undefined) return openFor(second);
      throw new Error(`${error.message}. Build the image for the architecture of the hosts: ${first}.`);
    });
  };
  const stats = statSync(path, { throwIfNoEntry: false });
  // Opening an archive reads all of it, so the file is the key.
  if (stats?.isFile()) {
    const key = `archive ${image} ${architectures} ${path} ${stats.ino} ${stats.size} ${stats.ctimeMs}`;
    return cache.once(key, tell, (root) => open((opened, found) => unpack(opened, found, root, tell)));
  }
  return openOrLastUsed(context, image, `last used ${image} ${architectures}`, open);
}

/** If the registry is unavailable, returns the image that this name meant at its last use on this machine. */
async function openOrLastUsed(
  { cache, tell, warn }: BuildContext,
  image: string,
  key: string,
  open: Open,
): Promise<Unpacked> {
  let isResolved = false;
  try {
    return await open(async (opened, found) => {
      isResolved = true;
      const result = await cache.once(`oci ${found.id}`, tell, (root) => unpack(opened, found, root, tell));
      if (isRemote(opened.reference)) cache.write(key, { id: found.id, atMs: Date.now() } satisfies LastUse);
      return result;
    });
  } catch (error) {
    const { isUnavailable } = await import('../../../oci/registry/attempts.ts');
    // If the name is resolved and a layer fails, the cached image is known to be outdated.
    const last = isResolved || !isUnavailable(error) ? null : cache.read<LastUse>(key);
    const cached = last === null ? null : cache.read<Unpacked>(`oci ${last.id}`);
    if (last === null || cached === null) throw error;
    const age = formatDuration(Date.now() - last.atMs);
    warn(`The registry of ${image} is unavailable. Using the image that it served ${age} ago. ${errorText(error)}`);
    return cached;
  }
}

async function unpack(opened: OpenImage, found: Image, root: string, tell: BuildContext['tell']): Promise<Unpacked> {
  const { unpackLayers } = await import('../../../vagga/build/oci/unpack-image.ts');
  const owners: Record<string, Ids> = {};
  const context: LayerContext = {
    root,
    isRoot: false,
    losses: { owners: 0, devices: 0, attributes: 0 },
    // Modes and times of folders are not part of a release.
    folders: { record() {}, forget() {}, settle() {} },
    count() {},
    onWritten(path, { type, uid = 0, gid = 0, mode = 0o644 }) {
      if (type === 'file' && (mode & 0o6400) !== 0o400) chmodSync(path, (mode & 0o777) | 0o400);
      if (type === 'directory' && uid !== 0) owners[path.slice(root.length)] = [uid, gid];
      else delete owners[path.slice(root.length)];
    },
  };
  await unpackLayers(opened, found, context, tell);
  return { config: found.config, owners, root: readFolder(root, { keepsTimes: true }) };
}

import { createHash } from 'node:crypto';
import { constants, createWriteStream, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, readdir, readlink, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { type Pack, pack } from 'tar-stream';
import { keyChangeFile } from '../../../apps/setup/key-change.ts';
import { syncFolder } from '../../../base/replace-file.ts';
import { formats } from '../../../formats/table.ts';
import { machineFileName } from '../../../lithos/machine/record.ts';
import { rootOf, snapshotsName, unmountedName } from '../../../lithos/volumes/pool.ts';
import { encrypting } from './cipher.ts';
import { agentConfigFile, type Names, namesOf } from './host.ts';
import { type Entry, isBelow, type Manifest, manifestName, type SavedVolumes } from './manifest.ts';
import { isHistory, isNeverSaved, isStateFolder } from './state-folder.ts';
import { isLeftByRestore } from './swap.ts';
import { describeVolumes, masterOn } from './volumes.ts';

export interface BackupOptions {
  /** "/", or the folder with another system. */
  readonly base: string;
  readonly roots: readonly string[];
  readonly withHistory: boolean;
  /** Null: not encrypted. */
  readonly passphrase: string | null;
  readonly about: Pick<Manifest, 'version' | 'createdMs' | 'hostname' | 'machineId'>;
}

/**
 * Writes a tar archive, compressed, whose last entry is the manifest. The file appears when it is complete. Returns the
 * manifest.
 */
export async function writeBackup(file: string, options: BackupOptions): Promise<Manifest> {
  const temporary = join(dirname(file), `.${basename(file)}.${process.pid}`);
  try {
    const archive = pack();
    const source = Readable.from(archive as AsyncIterable<Buffer>);
    const sink = createWriteStream(temporary, { flags: 'wx', mode: 0o600, flush: true });
    const written =
      options.passphrase === null
        ? pipeline(source, createGzip(), sink)
        : pipeline(source, createGzip(), encrypting(options.passphrase), sink);
    const [manifest] = await Promise.all([fill(archive, options), written]);
    await rename(temporary, file);
    syncFolder(dirname(file));
    return manifest;
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

async function fill(archive: Pack, options: BackupOptions): Promise<Manifest> {
  try {
    const entries: Entry[] = [];
    const users = namesOf(options.base, 'passwd');
    const groups = namesOf(options.base, 'group');
    const volumes = describeVolumes(options.base);
    const context: Context = { ...options, users, groups, volumes, linked: new Map() };
    for (const root of options.roots) await add(archive, entries, root, context);
    const manifest: Manifest = {
      format: formats['host-backup'].number,
      ...options.about,
      roots: options.roots,
      entries,
      volumes,
    };
    await put(archive, { name: manifestName, mode: 0o600 }, Buffer.from(`${JSON.stringify(manifest, null, 1)}\n`));
    archive.finalize();
    return manifest;
  } catch (error) {
    archive.destroy(error as Error);
    throw error;
  }
}

interface Context extends BackupOptions {
  readonly users: Names;
  readonly groups: Names;
  readonly volumes: SavedVolumes;
  /** The saved files that have several names, by `inodeOf`. */
  readonly linked: Map<string, { readonly sameAs: string; readonly size: number; readonly sha256: string }>;
}

/** The time tells a file from a later one that has got its number. Some file systems use all 64 bits of that. */
async function inodeOf(place: string): Promise<string> {
  const { dev, ino, ctimeNs } = await lstat(place, { bigint: true });
  return `${dev} ${ino} ${ctimeNs}`;
}

/** Volumes are saved through their own folders, without the pool file, snapshots and locks. */
function belongsToKeeper(root: string, path: string): boolean {
  const isLock = rootOf(path) === root && /\/\.[^/]+\.locked$/.test(path);
  return isLock || [`${root}.pool`, join(root, snapshotsName), join(root, unmountedName)].includes(path);
}

async function add(archive: Pack, entries: Entry[], path: string, context: Context): Promise<void> {
  const place = join(context.base, path);
  const stat = await lstat(place);
  const { uid, gid } = stat;
  const owner = context.users.nameOf(uid);
  const common = { path, mode: stat.mode & 0o7777, uid, gid, owner, group: context.groups.nameOf(gid) };
  const header = { name: path.slice(1), mode: common.mode, uid, gid, mtime: stat.mtime };
  if (stat.isSymbolicLink()) {
    const target = await readlink(place);
    await put(archive, { ...header, type: 'symlink', linkname: target });
    entries.push({ ...common, kind: 'link', target });
  } else if (stat.isFile()) {
    const inode = stat.nlink > 1 ? await inodeOf(place) : null;
    const saved = inode === null ? undefined : context.linked.get(inode);
    if (saved) await put(archive, { ...header, type: 'link', linkname: saved.sameAs.slice(1) });
    const content = saved ?? (await addFile(archive, header, place, stat));
    if (inode !== null) context.linked.set(inode, { sameAs: path, ...content });
    entries.push({ ...common, kind: 'file', ...content });
  } else if (stat.isDirectory()) {
    await put(archive, { ...header, name: `${header.name}/`, type: 'directory' });
    entries.push({ ...common, kind: 'folder' });
    // An app may give its files any name.
    const { dir, realDir } = context.volumes;
    const isState = !isBelow(path, dir) && !isBelow(path, realDir) && isStateFolder(place);
    for (const name of (await readdir(place)).sort()) {
      if (isLeftByRestore(name)) continue;
      // A restored host would continue that change with keys from the time of the backup.
      if (`${path}/${name}` === keyChangeFile(dirname(agentConfigFile))) continue;
      // A restore is meant for another machine, which would otherwise take itself for a copy.
      if (name === machineFileName && path === masterOn(context.base)?.processesDir) continue;
      if ([dir, realDir].some((root) => belongsToKeeper(root, `${path}/${name}`))) continue;
      if (isState && (isNeverSaved(name) || (!context.withHistory && isHistory(name)))) continue;
      await add(archive, entries, `${path}/${name}`, context).catch((error: NodeJS.ErrnoException) => {
        // A running agent replaces and removes its files.
        if (error.code !== 'ENOENT') throw error;
      });
    }
  }
  // Sockets, pipes and devices belong to running programs.
}

async function addFile(
  archive: Pack,
  header: Header,
  place: string,
  { size }: Stats,
): Promise<{ size: number; sha256: string }> {
  // Never follows a link that has just replaced the file.
  const file = await open(place, constants.O_RDONLY | constants.O_NOFOLLOW);
  try {
    const hash = createHash('sha256');
    await new Promise<void>((resolve, reject) => {
      const sink = archive.entry({ ...header, type: 'file', size }, (error) => (error ? reject(error) : resolve()));
      pipeline(Readable.from(chunksOf(file, size, place, hash)), sink as unknown as Writable).catch(reject);
    });
    return { size, sha256: hash.digest('hex') };
  } finally {
    await file.close();
  }
}

/** Yields exactly the size recorded in the archive, even if the file has grown. */
async function* chunksOf(file: FileHandle, size: number, place: string, hash: ReturnType<typeof createHash>) {
  for (let at = 0; at < size;) {
    const { bytesRead, buffer } = await file.read(Buffer.alloc(Math.min(1 << 20, size - at)), 0, null, at);
    if (bytesRead === 0) throw new Error(`${place} became shorter while it was read: try again`);
    at += bytesRead;
    const chunk = buffer.subarray(0, bytesRead);
    hash.update(chunk);
    yield chunk;
  }
}

type Header = Omit<Parameters<Pack['entry']>[0], 'size'>;

function put(archive: Pack, header: Header, content?: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    const done = (error?: Error | null): void => (error ? reject(error) : resolve());
    if (content === undefined) archive.entry(header, done);
    else archive.entry(header, content, done);
  });
}

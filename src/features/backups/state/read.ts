import { createHash } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  createReadStream,
  createWriteStream,
  lchownSync,
  linkSync,
  lutimesSync,
  mkdirSync,
  symlinkSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { Readable, type Transform, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { extract } from 'tar-stream';
import { groupBy } from '../../../base/group-by.ts';
import { isSubvolume } from '../../../lithos/volumes/pool.ts';
import { certificatesFolder } from './certificates.ts';
import { decrypting, isEncrypted } from './cipher.ts';
import { agentConfigFile, type Names } from './host.ts';
import { type Entry, isBelow, type Manifest, manifestName, readManifest } from './manifest.ts';

const maxManifestBytes = 256 * 1024 * 1024;

export async function needsPassphrase(file: string): Promise<boolean> {
  const handle = await open(file, 'r');
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(64), 0, 64, 0);
    return isEncrypted(buffer.subarray(0, bytesRead));
  } finally {
    await handle.close();
  }
}

type Take = (name: string, content: Readable) => Promise<void>;

/** Calls `take` for each file of the archive. `take` must read it to the end. Returns the modification times by path. */
async function eachFile(file: string, passphrase: string | null, take: Take): Promise<ReadonlyMap<string, Date>> {
  const times = new Map<string, Date>();
  const unpack = extract();
  const source = createReadStream(file);
  const steps: Transform[] = [...(passphrase === null ? [] : [decrypting(passphrase)]), createGunzip()];
  let cause: Error | null = null;
  const feeding = pipeline([source, ...steps, unpack as unknown as Writable]).catch((error: Error) => {
    cause = error;
    unpack.destroy(error);
  });
  try {
    for await (const entry of unpack) {
      const { name, mtime } = entry.header;
      if (mtime) times.set(`/${name.replace(/\/$/, '')}`, mtime);
      if (entry.header.type === 'file') await take(name, Readable.from(entry));
      else entry.resume();
    }
  } catch (error) {
    throw cause ?? error;
  }
  await feeding;
  if (cause !== null) throw cause as Error;
  return times;
}

export interface CheckedBackup extends Manifest {
  /** The content of verwalter.yaml. Empty if the backup has none. */
  readonly agentConfig: Buffer;
}

/** Reads the whole backup and compares it with its manifest. Throws an Error that says what is wrong. */
export async function checkBackup(file: string, passphrase: string | null): Promise<CheckedBackup> {
  const sums = new Map<string, string>();
  const config: Buffer[] = [];
  const found: { text: string | null } = { text: null };
  try {
    // Only the tag at the end verifies the passphrase, so check it before unpacking anything.
    if (passphrase !== null) {
      const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
      await pipeline(createReadStream(file), decrypting(passphrase), nowhere);
    }
    await eachFile(file, passphrase, async (name, content) => {
      if (name !== manifestName) {
        const hash = createHash('sha256');
        for await (const chunk of content) {
          hash.update(chunk as Buffer);
          if (`/${name}` === agentConfigFile) config.push(chunk as Buffer);
        }
        sums.set(`/${name}`, hash.digest('hex'));
        return;
      }
      const chunks: Buffer[] = [];
      let size = 0;
      for await (const chunk of content) {
        size += (chunk as Buffer).length;
        if (size > maxManifestBytes) throw new Error('its manifest is too large');
        chunks.push(chunk as Buffer);
      }
      found.text = Buffer.concat(chunks).toString();
    });
    if (found.text === null) throw new Error('it has no manifest: it is incomplete, or not a Stellwerk backup');
    const manifest = readManifest(found.text);
    const files = manifest.entries.filter((entry) => entry.kind === 'file');
    for (const { path, sha256, sameAs = path } of files) {
      if (sums.get(sameAs) !== sha256) throw new Error(`${path} is ${sums.has(sameAs) ? 'damaged' : 'missing'}`);
    }
    if (sums.size !== files.filter(({ sameAs }) => sameAs === undefined).length)
      throw new Error('it has files that its manifest does not list');
    return { ...manifest, agentConfig: Buffer.concat(config) };
  } catch (error) {
    throw new Error(`${file} cannot be restored: ${(error as Error).message}`);
  }
}

export interface UnpackOptions {
  readonly file: string;
  readonly passphrase: string | null;
  readonly manifest: Manifest;
  /** The destination of each root, and how its user and group ids change. Other roots are skipped. */
  readonly places: ReadonlyMap<string, { readonly place: string; readonly idOf: (saved: number) => number }>;
  readonly users: Names;
  readonly groups: Names;
}

function newFile(place: string): Writable {
  return createWriteStream(place, { flags: 'wx', mode: 0o600, flush: true });
}

/** Writes the files into new folders. Symbolic links are made last, so that nothing is written through them. */
export async function unpackBackup({
  file,
  passphrase,
  manifest,
  places,
  users,
  groups,
}: UnpackOptions): Promise<void> {
  const all: { readonly entry: Entry; readonly root: string; readonly place: string }[] = [];
  const roots = [...places];
  for (const entry of manifest.entries) {
    const found = roots.find(([root]) => isBelow(entry.path, root));
    if (found === undefined) continue;
    const [root, { place, idOf }] = found;
    const translated = { ...entry, uid: idOf(entry.uid), gid: idOf(entry.gid) };
    all.push({ entry: translated, root, place: `${place}${entry.path.slice(root.length)}` });
  }
  const byContent = groupBy(
    all.flatMap(({ entry, ...at }) => (entry.kind === 'file' ? { ...entry, ...at } : [])),
    ({ path, sameAs = path }) => sameAs,
  );
  for (const { entry, place } of all) {
    // The caller may have created the top folder as a subvolume.
    if (entry.kind === 'folder' && !isSubvolume(place)) mkdirSync(place, { mode: 0o700 });
  }
  const times = await eachFile(file, passphrase, async (name, content) => {
    const [first, ...others] = byContent.get(`/${name}`) ?? [];
    if (first === undefined) {
      content.resume();
      return;
    }
    const hash = createHash('sha256');
    content.on('data', (chunk: Buffer) => hash.update(chunk));
    await pipeline(content, newFile(first.place));
    if (hash.digest('hex') !== first.sha256) throw new Error(`${file} was changed while it was read`);
    // Each destination may be on another file system, and have other owners.
    const written = new Map([[first.root, first.place]]);
    for (const { root, place } of others) {
      const same = written.get(root);
      if (same === undefined) await pipeline(createReadStream(first.place), newFile(place));
      else linkSync(same, place);
      written.set(root, place);
    }
  });
  for (const { entry, place } of all) if (entry.kind === 'link') symlinkSync(entry.target, place);
  // The content of a folder comes before the folder, because its mode may forbid writing.
  for (const { entry, place } of all.toReversed()) {
    const uid = (entry.owner === null ? null : users.idOf(entry.owner)) ?? entry.uid;
    const gid = (entry.group === null ? null : groups.idOf(entry.group)) ?? entry.gid;
    const isRoot = process.getuid?.() === 0;
    // The agent deletes an old key that no record names, and the records may arrive later.
    const time = isBelow(entry.path, certificatesFolder) ? undefined : times.get(entry.path);
    if (time !== undefined) lutimesSync(place, time, time);
    if (entry.kind === 'link') {
      if (isRoot) lchownSync(place, uid, gid);
      continue;
    }
    if (isRoot) chownSync(place, uid, gid);
    chmodSync(place, entry.mode);
  }
}

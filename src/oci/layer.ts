import {
  chmodSync,
  createWriteStream,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { containerAddon, isFailure } from '../native/container.ts';
import type { Folders } from './folders.ts';
import { partsOf, placeIn } from './place.ts';
import { Refusal } from './refusal.ts';
import { wholeTar } from './whole-tar.ts';

/** Counts of items that could not be preserved. */
export interface Losses {
  owners: number;
  devices: number;
  attributes: number;
}

export interface LayerContext {
  readonly root: string;
  /** Whether files may be chowned to any id that is mapped in this process's user namespace. */
  readonly isRoot: boolean;
  readonly losses: Losses;
  readonly folders: Folders;
  /** Called with the number of unpacked bytes. Throws if the limit is exceeded. */
  readonly count: (bytes: number) => void;
  readonly onWritten?: (path: string, header: Header) => void;
}

const whiteout = '.wh.';
const opaque = '.wh..wh..opq';

/** Applies one layer to the existing files (OCI image-spec, layer.md). `tar` is the uncompressed archive. */
export async function applyLayer(tar: Readable, context: LayerContext): Promise<void> {
  const unpack = extract();
  const written = new Set<string>();
  const aboveWritten = new Set<string>();
  const feeding = pipeline(Readable.from(wholeTar(tar, false), { objectMode: false }), unpack);
  feeding.catch(() => {}); // the error is reported below, after reading
  for await (const entry of unpack) {
    const { header } = entry;
    const parts = partsOf(header.name);
    if (parts === null) throw new Refusal(`${JSON.stringify(header.name)} leads out of the image`);
    const name = parts.at(-1);
    if (name === undefined) {
      entry.resume();
      continue;
    }
    if (name.startsWith(whiteout)) {
      entry.resume();
      hide(context, parts, name, (path) => written.has(path) || aboveWritten.has(path));
      continue;
    }
    const path = placeIn(context.root, parts, true);
    if (path === null) throw new Refusal(`${header.name}: no place for it`);
    await put(context, header, path, Readable.from(entry));
    context.onWritten?.(path, header);
    written.add(path);
    for (
      let each = dirname(path);
      !aboveWritten.has(each) && each.length >= context.root.length;
      each = dirname(each)
    ) {
      aboveWritten.add(each);
    }
  }
  await feeding;
}

/** Whiteouts apply only to lower layers, regardless of the order of entries in this layer. */
function hide(
  { root, folders }: LayerContext,
  parts: readonly string[],
  name: string,
  isWritten: (path: string) => boolean,
): void {
  const place = placeIn(root, parts, false);
  if (place === null) return;
  const folder = join(place, '..');
  const remove = (path: string): void => {
    rmSync(path, { recursive: true, force: true });
    folders.forget(path);
  };
  if (name === opaque) {
    const clear = (dir: string): void => {
      for (const each of readdirSync(dir)) {
        const path = join(dir, each);
        if (!isWritten(path)) remove(path);
        else if (lstatSync(path).isDirectory()) clear(path);
      }
    };
    if (lstatSync(folder, { throwIfNoEntry: false })?.isDirectory() === true) clear(folder);
    return;
  }
  const hidden = name.slice(whiteout.length);
  if (hidden === '' || hidden === '.' || hidden === '..')
    throw new Refusal(`${parts.join('/')}: invalid whiteout name`);
  const path = join(folder, hidden);
  if (!isWritten(path)) remove(path);
}

/** The highest 32-bit value is not a valid id: it means "unchanged" (chown(2)). */
const greatestId = 2 ** 32 - 2;

export function refuseDamaged({ name, uid = 0, gid = 0, mode = 0, mtime }: Header): void {
  const isId = (id: number): boolean => Number.isInteger(id) && id >= 0 && id <= greatestId;
  const damaged = !isId(uid)
    ? 'owner'
    : !isId(gid)
      ? 'group'
      : Number.isNaN(mode)
        ? 'mode'
        : Number.isNaN(mtime?.getTime())
          ? 'time'
          : null;
  if (damaged !== null) throw new Refusal(`${name}: the field of its ${damaged} is damaged`);
}

async function put(context: LayerContext, header: Header, path: string, content: Readable): Promise<void> {
  refuseDamaged(header);
  const there = lstatSync(path, { throwIfNoEntry: false });
  const { type } = header;
  if (there !== undefined && !(type === 'directory' && there.isDirectory())) {
    rmSync(path, { recursive: true, force: true });
    context.folders.forget(path);
  }
  const mode = (header.mode ?? 0o644) & 0o7777;
  const mtime = header.mtime ?? new Date(0);
  switch (type) {
    case 'directory':
      if (there?.isDirectory() !== true) mkdirSync(path);
      chmodSync(path, 0o700);
      own(context, header, path);
      context.folders.record(path, mode, mtime);
      break;
    case 'file':
    case 'contiguous-file':
    case null:
    case undefined:
      content.on('data', (chunk: Buffer) => context.count(chunk.length));
      await pipeline(content, createWriteStream(path, { mode: 0o600, flags: 'wx' }));
      own(context, header, path);
      // Must follow the change of owner, which clears setuid bits.
      chmodSync(path, mode);
      break;
    case 'symlink':
      symlinkSync(header.linkname ?? '', path);
      own(context, header, path);
      break;
    case 'link':
      linkSync(linkTarget(context.root, header), path);
      content.resume();
      return;
    default:
      // Device files and FIFOs: containers are nodev, and get a /dev of their own.
      context.losses.devices += 1;
      content.resume();
      return;
  }
  content.resume();
  attributes(context, header, path);
  if (type !== 'directory') lutimesSync(path, mtime, mtime);
}

function linkTarget(root: string, { name, linkname }: Header): string {
  const parts = partsOf(linkname ?? '');
  if (parts === null || parts.length === 0) throw new Refusal(`${name}: its hard link leads out of the image`);
  const target = placeIn(root, parts, false);
  const stats = target === null ? undefined : lstatSync(target, { throwIfNoEntry: false });
  if (target === null || stats === undefined || stats.isDirectory() || relative(root, target).startsWith('..')) {
    throw new Refusal(`${name}: its hard link to ${linkname} finds no file`);
  }
  return target;
}

function own({ isRoot, losses }: LayerContext, { uid = 0, gid = 0 }: Header, path: string): void {
  if (!isRoot) {
    if (uid !== process.geteuid?.()) losses.owners += 1;
    return;
  }
  try {
    lchownSync(path, uid, gid);
  } catch (error) {
    // EINVAL means that the id is not mapped in the user namespace (user_namespaces(7)).
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
    losses.owners += 1;
  }
}

const attributePrefix = 'SCHILY.xattr.';

/**
 * Sets extended attributes from PAX records (pax(1), star(5)). Skips file system and security attributes, which need
 * root and are of no use here.
 */
function attributes({ losses }: LayerContext, header: Header, path: string): void {
  for (const [key, value] of Object.entries(header.pax ?? {})) {
    if (!key.startsWith(attributePrefix) || typeof value !== 'string') continue;
    const name = key.slice(attributePrefix.length);
    // Binary values were corrupted by decoding. File capabilities have no effect on a nosuid mount.
    const lost = !name.startsWith('user.') || value.includes('\ufffd');
    if (lost || isFailure(containerAddon().setXattr(path, name, Buffer.from(value)))) losses.attributes += 1;
  }
}

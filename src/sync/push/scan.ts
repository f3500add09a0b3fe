import { constants, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import type * as v from 'valibot';
import { closing } from '../../base/closing.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { type Parsed, parse } from '../../base/schema.ts';
import { type Listed, listedEntries } from '../../native/listing.ts';
import { hasAddon } from '../../native/load.ts';
import { digestOf, digestSpans, haveExtendedAttributes, type Listing, listTree } from '../../native/sync.ts';
import { openFolder } from '../image/files.ts';
import { type Entry, maxEntries, writeIndex } from '../image/index-text.ts';
import { type Chunk, sizeOf } from '../image/layout.ts';
import { batchesOf, spansOf } from '../image/spans.ts';
import { maxIndexBytes } from '../trust/ticket.ts';
import { listFolder, readSpan } from './portable-files.ts';
import { type Content, filesCache, type scanFacts, treeCache } from './stored.ts';

export interface ScanOptions {
  readonly owners: 'root' | 'keep';
  /** Later times become this one (SOURCE_DATE_EPOCH), in seconds. */
  readonly latest: number | null;
  /** Null: all files are read. */
  readonly cacheDir: string | null;
  readonly onRead?: (bytes: number) => void;
}

export type ScanFacts = Parsed<typeof scanFacts>;

export interface Scan extends ScanFacts {
  readonly root: string;
  index(): Buffer;
  /** For an image whose files are not all below `root`. */
  read?(chunks: readonly Chunk[]): Buffer;
  /** For an image that is not on this machine. Returns a whole piece. */
  fetch?(piece: number): Promise<Buffer>;
}

/** A file can change again without a new time within the resolution of its file system. */
const racyMs = 2_000;
const cacheKeepMs = 30 * 86_400_000;

/** Computes the index of a folder. Files with the same inode, size and times as in the last scan are not read. */
export function scanFolder(root: string, options: ScanOptions): Scan {
  const settledMs = Date.now() - racyMs;
  const list = hasAddon('sync') ? listTree : listFolder;
  const listing = list(root);
  const cache = options.cacheDir === null ? null : join(options.cacheDir, digestOf(Buffer.from(root)).slice(0, 32));
  const state = `${digestOf(listing.entries)} ${options.owners} ${options.latest}`;
  const build = (): ReturnType<typeof buildIndex> =>
    buildIndex(root, listing, new Map(readCache(cache, 'files', filesCache)), options);
  const unchanged = new Map(readCache(cache, 'tree', treeCache)).get(state);
  if (unchanged !== undefined) {
    let built: Buffer | undefined;
    return { ...unchanged, root, index: () => (built ??= build().text) };
  }
  const { facts, text, contents } = build();
  if (!list(root).entries.equals(listing.entries)) throw new Error(`${root} changed while it was read; push it again`);
  writeCache(
    cache,
    'files',
    [...contents].filter(([stamp]) => Number(stamp.slice(stamp.lastIndexOf(' '))) / 1e6 < settledMs),
  );
  if (listing.lastChangeMs < settledMs) writeCache(cache, 'tree', [[state, facts]]);
  return { ...facts, root, index: () => text };
}

function buildIndex(
  root: string,
  listing: Listing,
  known: ReadonlyMap<string, Content>,
  options: ScanOptions,
): { readonly facts: ScanFacts; readonly text: Buffer; readonly contents: ReadonlyMap<string, Content> } {
  const counts = { bytes: 0, files: 0, special: 0, setId: 0, withAttributes: 0, private: 0 };
  const contents = new Map<string, Content>();
  const all = listedEntries(listing);
  const unknown = all.filter(({ mode, stamp }) => (mode & constants.S_IFMT) === constants.S_IFREG && !known.has(stamp));
  const read = hasAddon('sync')
    ? closing(openFolder(root), (folder) => readContents(folder, unknown, options))
    : readWithoutAddon(root, unknown, options);
  const entryOf = (listed: Listed): readonly Entry[] => {
    const { path, size, stamp, target } = listed;
    const type = listed.mode & constants.S_IFMT;
    const { uid, gid } = options.owners === 'keep' ? listed : { uid: 0, gid: 0 };
    if (type === constants.S_IFLNK) return [{ kind: 'link', path, uid, gid, target }];
    if (type !== constants.S_IFDIR && type !== constants.S_IFREG) {
      counts.special += 1;
      return [];
    }
    const mode = listed.mode & 0o1777;
    const mtime = path === '/' ? 0 : Math.max(0, Math.min(listed.mtime, options.latest ?? listed.mtime));
    if ((listed.mode & 0o6000) !== 0) counts.setId += 1;
    if (uid === 0 && gid === 0 && (mode & 0o004) === 0) counts.private += 1;
    if (type === constants.S_IFDIR) return [{ kind: 'folder', path, mode, uid, gid, mtime }];
    const content = known.get(stamp) ?? read.get(listed)!;
    contents.set(stamp, content);
    counts.files += 1;
    counts.bytes += size;
    if (content[1]) counts.withAttributes += 1;
    return [{ kind: 'file', path, mode, uid, gid, mtime, size, digests: content[0] }];
  };
  const entries = all.flatMap(entryOf);
  const text = writeIndex(entries);
  if (entries.length > maxEntries || text.length > maxIndexBytes) {
    throw new Error(`${root} is too large: an image has at most ${maxEntries} entries and an index of 256 MiB`);
  }
  return { facts: { ...counts, id: digestOf(text), indexBytes: text.length }, text, contents };
}

function readContents(root: number, files: readonly Listed[], { onRead }: ScanOptions): ReadonlyMap<Listed, Content> {
  const flags = haveExtendedAttributes(root, files);
  const contents = new Map<Listed, [string[], boolean]>(files.map((file, index) => [file, [[], flags[index] === 1]]));
  const threads = availableParallelism();
  for (const spans of batchesOf(spansOf(files), ({ size }) => size)) {
    digestSpans(root, spans, threads).forEach(
      (digest, index) => void contents.get(spans[index]!.file)?.[0].push(digest),
    );
    onRead?.(sizeOf(spans));
  }
  return contents;
}

/** It cannot see extended attributes, which only cause a warning. */
function readWithoutAddon(
  root: string,
  files: readonly Listed[],
  { onRead }: ScanOptions,
): ReadonlyMap<Listed, Content> {
  const contents = new Map<Listed, [string[], boolean]>(files.map((file) => [file, [[], false]]));
  for (const span of spansOf(files)) {
    contents.get(span.file)?.[0].push(digestOf(readSpan(root, span)));
    onRead?.(span.size);
  }
  return contents;
}

/** Null: there is no usable cache. */
function readCache<S extends v.GenericSchema>(cache: string | null, kind: string, schema: S): Parsed<S> | null {
  try {
    return cache === null ? null : parse(schema, JSON.parse(readFileSync(`${cache}.${kind}-1`, 'utf8')));
  } catch {
    return null;
  }
}

function writeCache(cache: string | null, kind: string, entries: readonly (readonly [string, unknown])[]): void {
  if (cache === null || entries.length === 0) return;
  try {
    const folder = dirname(cache);
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    replaceFile(`${cache}.${kind}-1`, JSON.stringify(entries), {
      mode: 0o600,
      temporary: `${cache}.${process.pid}`,
      durable: false,
    });
    for (const name of readdirSync(folder)) {
      if (Date.now() - statSync(join(folder, name)).mtimeMs > cacheKeepMs) rmSync(join(folder, name));
    }
  } catch {
    // Without the cache, the next scan only takes longer.
  }
}

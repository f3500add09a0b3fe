// Makes the folder of the sources equal to what the client has.

import * as fs from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import type { BuildCache } from '../../../apps/project/cache.ts';
import { readFolder } from '../../../apps/project/image/read-folder.ts';
import { toBytes } from '../../../base/byte-text.ts';
import { tryParseJson } from '../../../base/json.ts';
import { parse } from '../../../base/schema.ts';
import { type Entry, type HashedEntry, hashed, maxComparedEntries } from './entries.ts';
import type { SourceHeader } from './header.ts';
import { headerSchema } from './messages.ts';

/** vagga keeps its containers in the project. */
export const keptName = '.vagga';

const placeIn = (folder: string, path: string): Buffer => Buffer.from(toBytes(folder) + path, 'latin1');

/** Reads the disk, because an earlier build may have changed the files or was interrupted. */
export function presentEntries(folder: string, cache: BuildCache): readonly HashedEntry[] {
  fs.mkdirSync(folder, { recursive: true });
  const memory = { cache, key: `source ${folder}` };
  const items = readFolder(folder, { keepsTimes: false, wants: (path) => !path.endsWith(`/${keptName}`), memory });
  return items.map(([path, item]) => {
    if (item.kind === 'link') return hashed({ path, kind: 'link', target: item.target });
    const mode = fs.lstatSync(placeIn(folder, path)).mode & 0o777;
    if (item.kind === 'folder') return hashed({ path, kind: 'folder', mode });
    return hashed({ path, kind: 'file', mode, size: item.size, mtimeMs: 0 }, item.digests);
  });
}

/** `present` is what the listing was made from. */
export async function unpackSource(
  folder: string,
  present: readonly HashedEntry[],
  parts: AsyncIterable<Buffer>,
): Promise<SourceHeader> {
  return pipeline(Readable.from(parts), createGunzip(), async (chunks: AsyncIterable<Buffer>) => {
    const reader = new Reader(chunks[Symbol.asyncIterator]());
    const header = parse(headerSchema, tryParseJson(await reader.line()));
    removeDropped(folder, present, header);
    for (const entry of header.added) await write(folder, entry, reader);
    await reader.end();
    return header;
  });
}

function removeDropped(folder: string, present: readonly HashedEntry[], { dropped, added }: SourceHeader): void {
  const folders = new Set(added.flatMap(({ kind, path }) => (kind === 'folder' ? path : [])));
  const gone = [...dropped.flatMap((index) => present[index] ?? []), ...present.slice(maxComparedEntries)];
  // In reverse, because a path must not be used after one of its folders has become a link.
  for (const { entry } of gone.toReversed())
    if (entry.kind !== 'folder' || !folders.has(entry.path))
      fs.rmSync(placeIn(folder, entry.path), { recursive: true, force: true });
}

async function write(folder: string, entry: Entry, reader: Reader): Promise<void> {
  if (!/^(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/.test(entry.path))
    throw new Error(`the source has the invalid path ${entry.path}`);
  const place = placeIn(folder, entry.path);
  if (entry.kind === 'link') return fs.symlinkSync(Buffer.from(entry.target, 'latin1'), place);
  if (entry.kind === 'folder') fs.mkdirSync(place, { recursive: true });
  else {
    const fd = fs.openSync(place, 'w');
    try {
      for (let left = entry.size; left > 0;) {
        const chunk = await reader.atMost(left);
        fs.writeFileSync(fd, chunk);
        left -= chunk.length;
      }
      fs.futimesSync(fd, entry.mtimeMs / 1000, entry.mtimeMs / 1000);
    } finally {
      fs.closeSync(fd);
    }
  }
  fs.chmodSync(place, entry.mode);
}

class Reader {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterator<Buffer>) {
    this.#chunks = chunks;
  }

  async atMost(bytes: number): Promise<Buffer> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done) throw new Error('the source is incomplete');
      this.#rest = value;
    }
    const taken = this.#rest.subarray(0, bytes);
    this.#rest = this.#rest.subarray(bytes);
    return taken;
  }

  async line(): Promise<string> {
    const parts: Buffer[] = [];
    for (;;) {
      const chunk = await this.atMost(Number.MAX_SAFE_INTEGER);
      const end = chunk.indexOf('\n');
      parts.push(end < 0 ? chunk : chunk.subarray(0, end));
      if (end < 0) continue;
      this.#rest = chunk.subarray(end + 1);
      return Buffer.concat(parts).toString();
    }
  }

  /** Only the end of the stream has its checksum. */
  async end(): Promise<void> {
    if (this.#rest.length > 0 || !(await this.#chunks.next()).done) throw new Error('the source has surplus data');
  }
}

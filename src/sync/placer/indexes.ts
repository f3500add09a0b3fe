import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { constants, deflate, deflateSync, inflateSync } from 'node:zlib';
import { replaceFile } from '../../base/replace-file.ts';
import { digestOf } from '../../native/sync.ts';
import { applyDifference } from '../image/difference.ts';
import { IndexTable } from '../image/index-table.ts';
import { isIndexOf } from '../image/index-text.ts';
import type { IndexData } from '../protocols.ts';
import { maxIndexBytes, type Ticket } from '../trust/ticket.ts';

const maxRecent = 4;
/** Begins the file of a difference, with the id of its base and the length of the result. No deflated text begins so. */
const differenceHead = /^from ([0-9a-f]{64}) (\d{1,9})\n/;

interface StoredIndex extends IndexData {
  readonly length: number;
}

/**
 * The indexes of a share. Each is deflated, or is a difference from a deflated one. Each is verified when it is read, so a
 * damaged one counts as missing.
 */
export class Indexes {
  readonly #folder: string;
  readonly #layouts = new Map<string, IndexTable>();
  /** Those that have just arrived, and their bases. They are needed again at once. */
  readonly #texts = new Map<string, Buffer>();
  /** Those that are still being deflated, or could not be written. */
  readonly #unwritten = new Map<string, Promise<void>>();

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** False: it is not the index that the ticket names. */
  store({ id, indexBytes }: Ticket, deflated: Buffer): boolean {
    const text = verified(id, () => inflateSync(deflated, { maxOutputLength: indexBytes }));
    if (text === null) return false;
    this.#write(id, deflated);
    keepRecent(this.#texts, id, text);
    return true;
  }

  /** False: the difference does not turn the index `baseId` into the one that the ticket names. */
  storeDifference({ id, indexBytes }: Ticket, baseId: string, difference: Buffer): boolean {
    if (this.#texts.has(id) && this.#unwritten.has(id)) return true;
    const base = this.text(baseId);
    const text = base && verified(id, () => applyDifference(base, difference, indexBytes));
    if (base === null || text === null) return false;
    keepRecent(this.#texts, baseId, base);
    keepRecent(this.#texts, id, text);
    if (this.#stored(baseId)?.base !== undefined) this.#writeWhole(id, text);
    else if (this.#read(id) === null)
      this.#write(id, Buffer.concat([Buffer.from(`from ${baseId} ${indexBytes}\n`), difference]));
    return true;
  }

  /** Only the index of a layer stays a difference. Any other may become a base. */
  expand(id: string): void {
    const text = this.#unwritten.has(id) || this.#stored(id)?.base === undefined ? null : this.text(id);
    if (text !== null) this.#writeWhole(id, text);
  }

  /** For a text that this host has made. Returns its id. */
  add(text: Buffer): string {
    const id = digestOf(text);
    this.#write(id, deflateSync(text, { level: 1 }));
    return id;
  }

  #writeWhole(id: string, text: Buffer): void {
    const written = deflateAtOnce(text).then((deflated) => this.#write(id, deflated));
    this.#unwritten.set(id, written);
    // After a failure, the index must arrive again.
    written.catch(() => this.#forget(id));
  }

  #write(id: string, bytes: Buffer): void {
    const former = this.#stored(id);
    // Another image may depend on a former file, so a power cut must leave one of them.
    if (former === null || former.base !== undefined || this.#read(id) === null)
      replaceFile(join(this.#folder, id), bytes, { mode: 0o600, durable: former !== null });
    this.#unwritten.delete(id);
  }

  #forget(id: string): void {
    this.#layouts.delete(id);
    this.#texts.delete(id);
  }

  /** Call it before the image is placed, which cannot be passed on without its index. */
  async flush(id: string): Promise<void> {
    await this.#unwritten.get(id);
    if (this.#unwritten.size === 0) this.#texts.clear();
    // A file that somebody has deleted is no reason to withhold the image from this node.
    const file = await open(join(this.#folder, id)).catch(() => null);
    await file?.sync().finally(() => file.close());
  }

  /** The result is a difference only from one of `bases`. */
  async forSending(id: string, bases: readonly string[]): Promise<IndexData> {
    await this.#unwritten.get(id);
    const { data, base } = this.#stored(id) ?? {};
    if (data !== undefined && (base === undefined || bases.includes(base))) return { data, ...(base && { base }) };
    const text = this.text(id);
    if (text === null) throw new Error('the index of the image is missing');
    return { data: await deflateAtOnce(text) };
  }

  text(id: string): Buffer | null {
    return this.#texts.get(id) ?? this.#layouts.get(id)?.text ?? this.#read(id);
  }

  #stored(id: string): StoredIndex | null {
    try {
      const bytes = readFileSync(join(this.#folder, id));
      const [head, base, length] = differenceHead.exec(bytes.toString('latin1', 0, 128)) ?? [];
      if (head === undefined || base === undefined) return { data: bytes, length: maxIndexBytes };
      return { data: bytes.subarray(head.length), base, length: Math.min(Number(length), maxIndexBytes) };
    } catch {
      return null;
    }
  }

  #read(id: string): Buffer | null {
    const stored = this.#stored(id);
    if (stored === null) return null;
    const { data, base, length } = stored;
    if (base === undefined) return verified(id, () => inflate(data));
    return verified(id, () => applyDifference(inflate(readFileSync(join(this.#folder, base))), data, length));
  }

  /** Throws InvalidIndex. */
  layout(id: string): IndexTable | null {
    let layout = this.#layouts.get(id);
    if (layout === undefined) {
      const text = this.text(id);
      if (text === null) return null;
      layout = new IndexTable(text);
    }
    keepRecent(this.#layouts, id, layout);
    return layout;
  }

  /** The bases of `differing` stay too. */
  keepOnly(ids: ReadonlySet<string>, differing: readonly string[]): void {
    const unused = readdirSync(this.#folder).filter((id) => !ids.has(id));
    const bases = new Set(unused.length === 0 ? [] : differing.map((id) => this.#stored(id)?.base));
    for (const id of unused.filter((each) => !bases.has(each))) {
      rmSync(join(this.#folder, id));
      this.#forget(id);
    }
  }
}

function inflate(deflated: Buffer): Buffer {
  // An index is about three times as long. One buffer saves a copy.
  const chunkSize = Math.max(constants.Z_MIN_CHUNK, 4 * deflated.length);
  return inflateSync(deflated, { maxOutputLength: maxIndexBytes, chunkSize });
}

/** With one output buffer, the thread pool does all the work while this thread builds the image. */
function deflateAtOnce(text: Buffer): Promise<Buffer> {
  return promisify(deflate)(text, { level: 1, chunkSize: Math.max(constants.Z_MIN_CHUNK, text.length) });
}

function keepRecent<T>(recent: Map<string, T>, id: string, value: T): void {
  recent.delete(id);
  recent.set(id, value);
  for (const oldest of [...recent.keys()].slice(0, -maxRecent)) recent.delete(oldest);
}

function verified(id: string, read: () => Buffer): Buffer | null {
  try {
    const text = read();
    return isIndexOf(text, id) ? text : null;
  } catch {
    return null;
  }
}

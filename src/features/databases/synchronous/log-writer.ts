// Writes a received log. Its calls block, because each commit waits for them and the thread has no other work.
import {
  closeSync,
  fdatasyncSync,
  fstatSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeSync,
  writevSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { diskOf, receivedLogBytes } from '../../../base/disk-budget.ts';
import { syncFolder } from '../../../base/replace-file.ts';
import { firstRecordIn } from '../model/wal/reader.ts';
import { type LogIdentity, pageBytes, segmentAt } from '../model/wal/segments.ts';
import type { FolderState, LogFolder } from './log-folder.ts';

/** The reception cannot continue with these files. */
export class LogFailure extends Error {
  readonly why: 'full' | 'gap' | 'damaged' | 'refused';

  constructor(why: LogFailure['why']) {
    super(why);
    this.why = why;
  }
}

/** A sync of blocks that were written before changes no metadata, and is several times faster. */
const sparePrefix = 'spare-';
const maxSpares = 8;
const zeros = Buffer.alloc(2 ** 20);

export class LogWriter {
  readonly log: LogIdentity;
  start: number;
  /** The position of the next byte. */
  written: number;
  readonly #folder: LogFolder;
  readonly #acknowledged: number;
  readonly #mark = Buffer.alloc(8);
  readonly #spares: string[];
  #segment: { readonly number: number; readonly fd: number } | null = null;
  #preparing: Promise<void> | null = null;
  #isDirty = false;

  private constructor(folder: LogFolder, { log, start }: FolderState, position: number) {
    [this.#folder, this.log, this.start, this.written] = [folder, log, start, position];
    this.#acknowledged = openSync(folder.acknowledgedFile, 'r+');
    const spares = readdirSync(folder.path).filter((name) => name.startsWith(sparePrefix));
    this.#spares = spares.map((name) => join(folder.path, name));
  }

  /** It continues after the last complete record, because a server that has crashed may write another one there. */
  static async open(folder: LogFolder, state: FolderState): Promise<LogWriter> {
    const { log, start, acknowledged } = state;
    let from: number | null = null;
    const last = segmentAt(Math.max(start, acknowledged), log);
    for (let number = last; number >= segmentAt(start, log); number--) {
      const bytes = await folder.segment(number, log);
      from = bytes && firstRecordIn(bytes, number * log.segmentBytes);
      if (from !== null && from < acknowledged) break;
    }
    const found =
      from === null || from >= acknowledged
        ? { end: start, isWhole: from !== null || acknowledged <= start }
        : await folder.verify(state, from);
    if (!found.isWhole) throw new LogFailure('damaged');
    // An agent that was killed has left its last writes in the page cache.
    for (const number of folder.segments(log).filter((each) => each >= last)) {
      const fd = openSync(folder.segmentFile(number, log), 'r+');
      fdatasyncSync(fd);
      closeSync(fd);
    }
    syncFolder(folder.path);
    return new LogWriter(folder, state, found.end);
  }

  write(position: number, bytes: Buffer): void {
    if (position !== this.written) throw new LogFailure('gap');
    for (let rest = bytes; rest.length > 0;) {
      const offset = this.written % this.log.segmentBytes;
      const part = rest.subarray(0, this.log.segmentBytes - offset);
      // The rest of the page must not pass for records of the file's former use.
      const padding = zeros.subarray(0, (pageBytes - ((offset + part.length) % pageBytes)) % pageBytes);
      const fd = this.#fileFor(segmentAt(this.written, this.log));
      this.#isDirty = true;
      if (writevSync(fd, [part, padding], offset) < part.length + padding.length) throw new LogFailure('full');
      [this.written, rest] = [this.written + part.length, rest.subarray(part.length)];
    }
  }

  /** Returns the position up to which the log is durable. */
  flush(): number {
    try {
      if (this.#isDirty && this.#segment !== null) fdatasyncSync(this.#segment.fd);
    } catch (error) {
      // The kernel has dropped the pages, so a second attempt would succeed without them.
      throw new LogFailure((error as NodeJS.ErrnoException).code === 'ENOSPC' ? 'full' : 'damaged');
    }
    this.#isDirty = false;
    return this.written;
  }

  noteAcknowledged(position: number): void {
    this.#mark.writeBigUInt64BE(BigInt(position));
    writeSync(this.#acknowledged, this.#mark, 0, 8, 0);
  }

  /** Gives up the segments before this position. */
  trim(position: number): void {
    const first = segmentAt(Math.min(position, this.written - 1), this.log);
    if (first * this.log.segmentBytes <= this.start) return;
    for (const number of this.#folder.segments(this.log).filter((each) => each < first)) {
      const [file, spare] = [this.#folder.segmentFile(number, this.log), this.#sparePath(number)];
      if (this.#spares.length >= maxSpares) rmSync(file);
      else {
        renameSync(file, spare);
        this.#spares.push(spare);
      }
    }
    this.start = first * this.log.segmentBytes;
  }

  async close(): Promise<void> {
    if (this.#segment !== null) closeSync(this.#segment.fd);
    closeSync(this.#acknowledged);
    await this.#preparing;
  }

  #sparePath(tag: number | string): string {
    return join(this.#folder.path, `${sparePrefix}${tag}`);
  }

  #hasRoom(): boolean {
    const usedBytes = this.written - this.start;
    return usedBytes + 2 * this.log.segmentBytes <= receivedLogBytes(usedBytes, diskOf(this.#folder.path));
  }

  #fileFor(number: number): number {
    if (this.#segment?.number === number) return this.#segment.fd;
    this.flush();
    if (this.#segment !== null) closeSync(this.#segment.fd);
    this.#segment = null;
    const file = this.#folder.segmentFile(number, this.log);
    if (!this.#folder.segments(this.log).includes(number)) {
      const spare = this.#spares.pop();
      if (spare === undefined && !this.#hasRoom()) throw new LogFailure('full');
      if (spare === undefined) closeSync(openSync(file, 'wx', 0o600));
      else renameSync(spare, file);
    }
    const fd = openSync(file, 'r+');
    this.#segment = { number, fd };
    // Without a spare file, this one gets its blocks now.
    for (let at = fstatSync(fd).size; at < this.log.segmentBytes;)
      at += writeSync(fd, zeros, 0, zeros.length - (at % zeros.length), at);
    syncFolder(this.#folder.path);
    if (this.#spares.length === 0 && this.#hasRoom()) this.#preparing ??= this.#prepare(number);
    return fd;
  }

  /** In the background. After a failure, `#fileFor` meets the same fault. */
  async #prepare(number: number): Promise<void> {
    const unfinished = join(this.#folder.path, 'unfinished');
    try {
      const file = await open(unfinished, 'w', 0o600);
      try {
        for (let at = 0; at < this.log.segmentBytes; at += zeros.length) await file.writeFile(zeros);
        await file.sync();
      } finally {
        await file.close();
      }
      const spare = this.#sparePath(`after-${number}`);
      renameSync(unfinished, spare);
      this.#spares.push(spare);
    } catch {
      rmSync(unfinished, { force: true });
    }
    this.#preparing = null;
  }
}

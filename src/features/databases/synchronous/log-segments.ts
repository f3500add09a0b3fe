// Provides and recycles the segment files of a received log. native/wal writes into them.
import { closeSync, fdatasyncSync, fstatSync, openSync, readdirSync, renameSync, rmSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { diskOf, receivedLogBytes } from '../../../base/disk-budget.ts';
import { syncFolder } from '../../../base/replace-file.ts';
import { firstRecordIn } from '../model/wal/reader.ts';
import { type LogIdentity, segmentAt } from '../model/wal/segments.ts';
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

export class LogSegments {
  readonly log: LogIdentity;
  start: number;
  /** Where the log ended when it was opened. */
  readonly end: number;
  readonly #folder: LogFolder;
  readonly #spares: string[];
  #preparing: Promise<void> | null = null;

  private constructor(folder: LogFolder, { log, start }: FolderState, position: number) {
    [this.#folder, this.log, this.start, this.end] = [folder, log, start, position];
    const spares = readdirSync(folder.path).filter((name) => name.startsWith(sparePrefix));
    this.#spares = spares.map((name) => join(folder.path, name));
  }

  /** It continues after the last complete record, because a server that has crashed may write another one there. */
  static async open(folder: LogFolder, state: FolderState): Promise<LogSegments> {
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
    return new LogSegments(folder, state, found.end);
  }

  /** Gives up the segments before this position, but keeps the last one that has bytes. */
  trim(position: number, written: number): void {
    const first = segmentAt(Math.min(position, written - 1), this.log);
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
    await this.#preparing;
  }

  #sparePath(tag: number | string): string {
    return join(this.#folder.path, `${sparePrefix}${tag}`);
  }

  #hasRoom(written: number): boolean {
    const usedBytes = written - this.start;
    return usedBytes + 2 * this.log.segmentBytes <= receivedLogBytes(usedBytes, diskOf(this.#folder.path));
  }

  /** Opens the segment for the next byte during the call of `use`. */
  withFileAt(written: number, use: (fd: number) => void): void {
    const number = segmentAt(written, this.log);
    const file = this.#folder.segmentFile(number, this.log);
    if (!this.#folder.segments(this.log).includes(number)) {
      const spare = this.#spares.pop();
      if (spare === undefined && !this.#hasRoom(written)) throw new LogFailure('full');
      if (spare === undefined) closeSync(openSync(file, 'wx', 0o600));
      else renameSync(spare, file);
    }
    const fd = openSync(file, 'r+');
    try {
      // Without a spare file, this one gets its blocks now.
      const { size } = fstatSync(fd);
      for (let at = size; at < this.log.segmentBytes;)
        at += writeSync(fd, zeros, 0, zeros.length - (at % zeros.length), at);
      if (size < this.log.segmentBytes) fdatasyncSync(fd);
      syncFolder(this.#folder.path);
      use(fd);
    } finally {
      closeSync(fd);
    }
    if (this.#spares.length === 0 && this.#hasRoom(written)) this.#preparing ??= this.#prepare(number);
  }

  /** In the background. After a failure, `withFileAt` meets the same fault. */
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

import { closeSync, fstatSync, openSync, readSync, statSync } from 'node:fs';

interface OpenLog {
  readonly fd: number;
  readonly inode: number;
  offset: number;
}

/** Longer than any line that nginx writes. */
const blockBytes = 256 * 1024;
/** More than this in one call would block the agent. The excess is skipped. */
const maxBytes = 32 * 1024 * 1024;
/** Workers write to a renamed file until they have handled the signal. */
const renamedMs = 10_000;

/** Follows a log from its present end, also when it is renamed or does not exist yet. */
export class LogTail {
  readonly #path: string;
  #current: OpenLog | null = null;
  #renamed: { readonly log: OpenLog; readonly untilMs: number } | null = null;

  constructor(path: string) {
    this.#path = path;
    const size = statSync(path, { throwIfNoEntry: false })?.size;
    if (size !== undefined) this.#current = open(path, size);
  }

  /** Passes the new complete lines to `take`, in blocks. Returns the size of the file that is being written. */
  read(take: (text: string) => void): number {
    const stats = statSync(this.#path, { throwIfNoEntry: false });
    if (this.#renamed !== null) {
      readRest(this.#renamed.log, take);
      if (performance.now() > this.#renamed.untilMs) this.#closeRenamed();
    }
    if (stats !== undefined && stats.ino !== this.#current?.inode) {
      const next = open(this.#path, 0);
      this.#closeRenamed();
      this.#renamed = this.#current && { log: this.#current, untilMs: performance.now() + renamedMs };
      this.#current = next;
      return this.read(take);
    }
    return this.#current === null ? 0 : readRest(this.#current, take, stats?.size);
  }

  close(): void {
    this.#closeRenamed();
    if (this.#current !== null) closeSync(this.#current.fd);
    this.#current = null;
  }

  #closeRenamed(): void {
    if (this.#renamed !== null) closeSync(this.#renamed.log.fd);
    this.#renamed = null;
  }
}

function open(path: string, offset: number): OpenLog {
  const fd = openSync(path, 'r');
  return { fd, inode: fstatSync(fd).ino, offset };
}

function readRest(log: OpenLog, take: (text: string) => void, size = fstatSync(log.fd).size): number {
  if (size === log.offset) return size;
  log.offset = Math.max(size < log.offset ? 0 : log.offset, size - maxBytes);
  const block = Buffer.allocUnsafe(Math.min(blockBytes, size - log.offset));
  while (log.offset < size) {
    const length = readSync(log.fd, block, 0, block.length, log.offset);
    const end = block.subarray(0, length).lastIndexOf(0x0a) + 1;
    if (end === 0 && length < blockBytes) break;
    take(block.toString('latin1', 0, end));
    log.offset += end || length;
  }
  return size;
}

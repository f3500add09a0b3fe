// A received log on the disk: its segments, a description, and the last acknowledged position.

import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replaceFile, syncFolder } from '../../../base/replace-file.ts';
import { encodePiece } from '../model/wal/pieces.ts';
import { LogReader, readThrough } from '../model/wal/reader.ts';
import {
  type LogIdentity,
  longHeaderBytes,
  pageBytes,
  segmentAt,
  segmentName,
  segmentNamed,
} from '../model/wal/segments.ts';
import { descriptionFile } from './stored.ts';

export interface FolderState {
  readonly log: LogIdentity;
  /** Where its first segment begins. */
  readonly start: number;
  readonly acknowledged: number;
  readonly isSealed: boolean;
}

const names = { description: 'log.json', acknowledged: 'acknowledged', sealed: 'sealed' } as const;

export class LogFolder {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  /** It has 8 bytes, and is written without a sync. So it never claims more than the segments have. */
  get acknowledgedFile(): string {
    return join(this.path, names.acknowledged);
  }

  segmentFile(number: number, log: LogIdentity): string {
    return join(this.path, segmentName(number, log));
  }

  /** In ascending order. */
  segments(log: LogIdentity): readonly number[] {
    return readdirSync(this.path)
      .flatMap((name) => segmentNamed(name, log) ?? [])
      .sort((a, b) => a - b);
  }

  create(log: LogIdentity, start: number): void {
    mkdirSync(this.path, { recursive: true, mode: 0o700 });
    replaceFile(this.acknowledgedFile, Buffer.alloc(8), { durable: true });
    replaceFile(join(this.path, names.description), descriptionFile.text({ log, start }), { durable: true });
    for (const folder of [dirname(this.path), dirname(dirname(this.path))]) syncFolder(folder);
  }

  /** Null: it has not begun. Throws if it cannot be read. */
  state(): FolderState | null {
    if (!existsSync(join(this.path, names.description))) return null;
    const { log, start } = descriptionFile.parse(readFileSync(join(this.path, names.description)));
    return {
      log,
      start: Math.max(start, (this.segments(log)[0] ?? 0) * log.segmentBytes),
      acknowledged: Number(readFileSync(this.acknowledgedFile).readBigUInt64BE(0)),
      isSealed: existsSync(join(this.path, names.sealed)),
    };
  }

  seal(): void {
    replaceFile(join(this.path, names.sealed), '', { durable: true });
  }

  /** Null: it is missing, or the disk has lost it. */
  segment(number: number, log: LogIdentity): Promise<Buffer | null> {
    return readFile(this.segmentFile(number, log)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'EIO') return null;
      throw error;
    });
  }

  /** Where the sound records after `from` end, and whether they include all that was acknowledged. */
  async verify({ log, acknowledged }: Pick<FolderState, 'log' | 'acknowledged'>, from: number) {
    const { end, reach } = await readThrough(new LogReader(log, from), (number) => this.segment(number, log));
    const offset = acknowledged % pageBytes;
    // The header of a page belongs to no record.
    return { end, isWhole: reach >= acknowledged - (offset <= longHeaderBytes ? offset : 0) };
  }

  /** In the form of wal/pieces.ts. */
  async *pieces(log: LogIdentity, from: number, to: number): AsyncGenerator<Buffer> {
    for (let position = from; position < to;) {
      const number = segmentAt(position, log);
      const first = number * log.segmentBytes;
      const bytes = (await readFile(this.segmentFile(number, log))).subarray(position - first, to - first);
      yield encodePiece({ position, bytes });
      position = first + log.segmentBytes;
    }
  }
}

// Appends later records to the log of a stopped database, so that its crash recovery leads to a later time.
import { constants } from 'node:fs';
import { rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { entriesOf } from '../../../../base/folder-entries.ts';
import { asStarted } from '../../../../features/databases/model/wal/control.ts';
import type { Piece } from '../../../../features/databases/model/wal/pieces.ts';
import { LogReader, readThrough } from '../../../../features/databases/model/wal/reader.ts';
import {
  positionText,
  segmentAt,
  segmentName,
  segmentNamed,
} from '../../../../features/databases/model/wal/segments.ts';
import { withOpen } from '../../../../lithos/volumes/work.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import type { SnapshotLog } from '../../model/log-api.ts';
import { controlBytes, type OpenLog, readPart, readSegment, withControlFile, withLog } from './files.ts';
import { writeAll } from './mirror.ts';

/** `top` is a writable copy of a snapshot that only root can reach. Returns what its log has afterwards. */
export async function extendLog(top: string, pieces: AsyncIterable<Piece>, untilMs?: number): Promise<SnapshotLog> {
  const result = await withLog(top, async (open) => {
    const { log, control, data } = open;
    const reader = await readThrough(new LogReader(log, control.start, untilMs), (number) => readSegment(open, number));
    const ownEnd = reader.end;
    if (reader.stop === 'later') throw new KeeperError('conflict', 'the snapshot has commits after that time');
    if (ownEnd === control.start)
      throw new KeeperError('missing', `the snapshot lacks its own log at ${positionText(ownEnd)}`);
    await cut(open, ownEnd);
    await append(open, reader, pieces);
    // DROP DATABASE deletes its files before its commit, so all records after the last wanted commit are left out.
    const end = untilMs === undefined ? reader.end : Math.max(ownEnd, reader.lastCommit?.end ?? 0);
    await cut(open, end);
    if (end > ownEnd)
      await withControlFile(top, data, constants.O_RDWR, async (file) =>
        writeAll(file, asStarted(await readPart(file, 0, controlBytes)), 0),
      );
    const { lastCommit } = reader;
    return { ...log, start: control.start, end, ...(lastCommit && { lastCommitMs: Math.ceil(lastCommit.atMs) }) };
  });
  if (result === null)
    throw new KeeperError(
      'unsupported',
      'the snapshot has no database whose log can be replayed; that needs a primary with wal_level replica or logical',
    );
  return result;
}

function pathOf({ folder, log }: OpenLog, number: number): string {
  return join(folder, segmentName(number, log));
}

/** Removes all that follows a position. */
async function cut(open: OpenLog, end: number): Promise<void> {
  const { folder, log } = open;
  for (const { name } of entriesOf(folder))
    if ((segmentNamed(name, log) ?? -1) * log.segmentBytes >= end) await rm(join(folder, name), { recursive: true });
  if (end % log.segmentBytes === 0) return;
  await withOpen(pathOf(open, segmentAt(end, log)), constants.O_RDWR, async (file) => {
    await file.truncate(end % log.segmentBytes);
    await file.truncate(log.segmentBytes);
  });
}

/** Splits the pieces at the ends of segments. */
async function* bySegment({ log }: OpenLog, pieces: AsyncIterable<Piece>): AsyncGenerator<Piece> {
  for await (const piece of pieces) {
    for (let { position, bytes } = piece; bytes.length > 0;) {
      const part = bytes.subarray(0, log.segmentBytes - (position % log.segmentBytes));
      yield { position, bytes: part };
      [position, bytes] = [position + part.length, bytes.subarray(part.length)];
    }
  }
}

async function append(open: OpenLog, reader: LogReader, pieces: AsyncIterable<Piece>): Promise<void> {
  const { log, folder } = open;
  const [ownEnd, { uid, gid, mode }] = [reader.end, await stat(folder)];
  let number = segmentAt(ownEnd, log);
  const segment = Buffer.alloc(log.segmentBytes);
  if (ownEnd % log.segmentBytes > 0) (await readSegment(open, number))?.copy(segment);
  /** Where the stream has its last byte that is not zero. */
  let givenEnd = 0;
  const finishSegment = async (): Promise<void> => {
    const from = Math.max(0, ownEnd - number * log.segmentBytes);
    const used = segment.findLastIndex((byte) => byte !== 0) + 1;
    if (used > 0) givenEnd = Math.max(givenEnd, number * log.segmentBytes + used);
    if (reader.wanted === number) reader.feed(segment);
    await withOpen(pathOf(open, number), constants.O_RDWR | constants.O_CREAT, async (file) => {
      await writeAll(file, segment.subarray(from, used), from);
      await file.truncate(log.segmentBytes);
      await file.chown(uid, gid);
      await file.chmod(mode & 0o660);
    });
  };
  reader.resume();
  let isBroken = false;
  for await (const { position, bytes } of bySegment(open, pieces)) {
    if (segmentAt(position, log) < number) continue;
    if (segmentAt(position, log) > number) {
      await finishSegment();
      [number, isBroken] = [
        segmentAt(position, log),
        reader.stop !== null || reader.wanted !== segmentAt(position, log),
      ];
      segment.fill(0);
      if (reader.stop === 'later') return;
      // Empty segments may follow the end.
      if (isBroken && bytes.some((byte) => byte !== 0)) givenEnd = position + 1;
    }
    const [offset, shared] = [position % log.segmentBytes, bytes.subarray(0, Math.max(0, ownEnd - position))];
    if (!shared.equals(segment.subarray(offset, offset + shared.length)))
      throw new KeeperError('conflict', `the log differs from that of the snapshot before ${positionText(ownEnd)}`);
    bytes.copy(segment, offset);
    if (isBroken && givenEnd > reader.reach) break;
  }
  if (!isBroken) await finishSegment();
  if (reader.stop === 'unlogged')
    throw new KeeperError('missing', `the server ran with wal_level=minimal after ${positionText(reader.end)}`);
  if (reader.stop !== 'later' && givenEnd > reader.reach)
    throw new KeeperError('missing', `the log has a gap or is damaged at ${positionText(reader.end)}`);
}

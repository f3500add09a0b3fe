// Streams the log of a live folder.
import { Readable } from 'node:stream';
import { encodePiece, type Piece } from '../../../../features/databases/model/wal/pieces.ts';
import { LogReader } from '../../../../features/databases/model/wal/reader.ts';
import {
  isSameLog,
  type LogIdentity,
  positionText,
  segmentAt,
} from '../../../../features/databases/model/wal/segments.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import { appOf, type Context } from '../context.ts';
import { readSegment, withLog } from './files.ts';
import { loggedIdentity } from './history.ts';
import { historyName } from './ranges.ts';

export async function sendLog(
  context: Context,
  volume: string,
  request: LogIdentity & { readonly from: number },
): Promise<Readable> {
  const [identity, top, { from }] = [loggedIdentity(context, volume), context.live(volume), request];
  const last = identity && (await withLog(top, async (open) => (isSameLog(open.log, request) ? open.last : null)));
  const other = new KeeperError('conflict', `${volume} does not have this log`);
  if (identity === null || last === null || segmentAt(from, request) > last + 1) throw other;
  const history = historyName(identity, request);
  const archived = (number: number) => context.archive.read(appOf(volume), history, number);

  async function segmentOf(number: number): Promise<Buffer | null> {
    const own = await withLog(top, (open) => readSegment(open, number, true));
    if (loggedIdentity(context, volume)?.generation !== identity?.generation) throw other;
    return own ?? archived(number);
  }

  async function* chunks(upTo: number): AsyncGenerator<Buffer> {
    const reader = new LogReader(request, from);
    // A record can span several segments.
    let unsent: readonly Piece[] = [];
    while (reader.stop === null && reader.wanted <= upTo) {
      const [first, segment] = [reader.wanted * request.segmentBytes, await segmentOf(reader.wanted)];
      if (segment === null) break;
      reader.feed(segment);
      unsent = [...unsent, { position: Math.max(from, first), bytes: segment.subarray(Math.max(0, from - first)) }];
      const parts = unsent.map(({ position, bytes }) => ({
        position,
        bytes,
        count: Math.max(0, reader.end - position),
      }));
      for (const { position, bytes, count } of parts)
        if (count > 0) yield encodePiece({ position, bytes: bytes.subarray(0, count) });
      unsent = parts.flatMap(({ position, bytes, count }) =>
        count < bytes.length ? { position: position + count, bytes: bytes.subarray(count) } : [],
      );
    }
    if (reader.wanted < upTo || reader.stop === 'unlogged' || (reader.stop === null && reader.wanted === upTo))
      throw new KeeperError('missing', `the log of ${volume} has a gap at ${positionText(reader.end)}`);
  }

  return Readable.from(chunks(last), { objectMode: false });
}

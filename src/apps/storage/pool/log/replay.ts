// Makes snapshots of other times from a snapshot and the later log.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { formatBytes } from '../../../../base/quantities.ts';
import { retry } from '../../../../base/retry.ts';
import { timeText } from '../../../../base/time-text.ts';
import { decodePieces, encodePiece } from '../../../../features/databases/model/wal/pieces.ts';
import { positionText, segmentAt } from '../../../../features/databases/model/wal/segments.ts';
import { KeeperError, type Snapshot } from '../../model/keeper-api.ts';
import type { Replayed, ReplayRequest } from '../../model/log-api.ts';
import { liftLimit, seal, snapshotSubvolume } from '../btrfs.ts';
import { appOf, type Context } from '../context.ts';
import { copyFiles, run, syncDisk } from '../programs.ts';
import { newSnapshotId } from '../store.ts';
import { labelled, marked } from '../take.ts';
import { takeSnapshot } from '../take-set.ts';
import { extendLog } from './extend.ts';
import { readSegment, withLog } from './files.ts';
import { archiveLive, chainsIn, liveIdOf } from './history.ts';
import { earliestMs, historyName, type Logged, rangeOf } from './ranges.ts';

function answerOf({ id, log }: Snapshot): Replayed {
  return { snapshot: id, ...(log?.lastCommitMs !== undefined && { lastCommitMs: log.lastCommitMs }) };
}

/** A repetition waits for the first call, and gets its result. */
function once(context: Context, volume: string, label: string, make: () => Promise<Snapshot>): Promise<Replayed> {
  return context.inTurn(`replay ${volume}`, async () => answerOf(labelled(context, volume, label) ?? (await make())));
}

export function replay(
  context: Context,
  volume: string,
  request: ReplayRequest,
  input: () => Readable,
): Promise<Replayed> {
  return once(context, volume, request.label, () => extended(context, volume, request, input));
}

async function extended(
  context: Context,
  volume: string,
  { snapshot, label, untilMs, continues }: ReplayRequest,
  input: () => AsyncIterable<Buffer>,
): Promise<Snapshot> {
  const { store, host } = context;
  const [base, unpin] = await context.inTurn(
    volume,
    () => [store.get(volume, snapshot), context.pin(volume, snapshot)] as const,
  );
  const { limitBytes } = store.notes(volume);
  return store
    .withWork(async (work) => {
      const data = join(work, 'data');
      if (base.damaged) throw new KeeperError('conflict', `the snapshot ${snapshot} of ${volume} is damaged`);
      if (base.kind === 'subvolume') {
        await snapshotSubvolume(store.dataOf(volume, snapshot), data, 'writable');
        await liftLimit(data);
      } else {
        mkdirSync(data);
        await copyFiles(store.dataOf(volume, snapshot), data);
      }
      const log = await extendLog(data, decodePieces(context.bounded(volume, input())), untilMs);
      if (limitBytes !== undefined && !continues) await requireFit(volume, data, limitBytes);
      await (base.kind === 'subvolume' ? seal(data) : syncDisk(data));
      const [nowMs, reason] = [host.nowMs(), continues ? ('copy' as const) : ('import' as const)];
      const { origin, content, firstId, kind, usedAtMs, lineage } = base;
      const past = continues
        ? {
            atMs: Math.max(base.atMs + 1, log.lastCommitMs ?? 0),
            volume: base.volume,
            ...(usedAtMs !== undefined && { usedAtMs }),
            ...(lineage && { lineage: { ...lineage, number: lineage.number + 1 } }),
          }
        : { atMs: nowMs, volume: null };
      const own = { id: newSnapshotId(past.atMs), reason, origin, content, firstId, kind, log, receivedAtMs: nowMs };
      const made = marked({ ...own, ...past, marks: [], holds: [] }, { reason, label }, nowMs);
      return context.inTurn(volume, () => store.add(volume, work, made));
    })
    .finally(unpin);
}

/** The server cannot recover in a volume that is at its limit. */
async function requireFit(volume: string, data: string, limitBytes: number): Promise<void> {
  const bytes = Number.parseInt(await run('du', '-sxB1', data), 10);
  if (bytes < 0.9 * limitBytes) return;
  throw new KeeperError(
    'full',
    `the data and the log to replay take ${formatBytes(bytes)}, and the limit of ${volume} is ${formatBytes(limitBytes)}; raise it in the key storage of stellwerk.yaml, and deploy`,
  );
}

/** The log from the end of the first snapshot to that of the last. */
async function* logAlong(context: Context, volume: string, chain: readonly Logged[]): AsyncGenerator<Buffer> {
  const [{ log, volume: identity }, { end }] = [chain[0] as Logged, (chain.at(-1) as Logged).log];
  for (let number = segmentAt(log.end, log); number * log.segmentBytes < end; number++) {
    const position = number * log.segmentBytes;
    const holder = chain.find((each) => each.log.end >= Math.min(end, position + log.segmentBytes)) as Logged;
    const bytes =
      (await context.archive.read(appOf(volume), historyName(identity, log), number)) ??
      (await withLog(context.store.dataOf(volume, holder.id), (open) => readSegment(open, number)));
    if (bytes === null) throw new KeeperError('missing', `the log of ${volume} has a gap at ${positionText(position)}`);
    yield encodePiece({ position, bytes: bytes.subarray(0, end - position) });
  }
}

export function rewind(
  context: Context,
  volume: string,
  { atMs, label }: { readonly atMs: number; readonly label: string },
): Promise<Replayed> {
  const { host, store } = context;
  return once(context, volume, label, async () => {
    const [chain, unpin] = await context.inTurn(volume, async () => {
      const live = liveIdOf(context, volume);
      const isRecent = live !== null && atMs >= store.get(volume, live).atMs;
      if (isRecent && atMs <= host.nowMs()) await takeSnapshot(context, volume, { reason: 'timer' });
      await archiveLive(context, volume);
      const last = liveIdOf(context, volume);
      const found = chainsIn(context, volume).findLast((each) => {
        const { fromMs, toMs } = rangeOf(each, last, host.nowMs());
        return fromMs <= atMs && atMs <= toMs;
      });
      if (found === undefined)
        throw new KeeperError('missing', `this host has no log of ${volume} for ${timeText(atMs)}`);
      return [found, context.pin(volume, ...found.map(({ id }) => id))] as const;
    });
    try {
      return await fromBestBase(context, volume, chain, atMs, label);
    } finally {
      unpin();
    }
  });
}

async function fromBestBase(
  context: Context,
  volume: string,
  chain: readonly Logged[],
  untilMs: number,
  label: string,
): Promise<Snapshot> {
  const cover = chain.findIndex(({ atMs }) => atMs > untilMs);
  const upToCover = cover < 0 ? chain : chain.slice(0, cover + 1);
  const best = upToCover.findLastIndex((each) => earliestMs(each) <= untilMs);
  const fromBase = (failures: number): Promise<Snapshot> => {
    const along = upToCover.slice(best - failures);
    const request = { snapshot: (along[0] as Logged).id, label, untilMs };
    return extended(context, volume, request, () => logAlong(context, volume, along));
  };
  const when = (error: unknown): boolean => error instanceof KeeperError && error.code === 'conflict';
  return retry(fromBase, { when, attempts: best + 1, pause: 0 });
}

// The part of the test restore that concerns the log of a database.
import { randomBytes } from 'node:crypto';
import { type Keeper, KeeperError } from '../../../apps/storage/model/keeper-api.ts';
import { errorText } from '../../../base/error-text.ts';
import { groupBy } from '../../../base/group-by.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { utcText } from '../../../base/time-text.ts';
import { type Backup, type Catalog, shortId } from '../catalog.ts';
import type { TrialResult } from '../database-trial.ts';
import type { LogGap } from '../model/api.ts';
import type { LogRecord } from '../records.ts';
import { readPart, repositoryId } from '../repository.ts';
import type { Restic } from '../restic.ts';
import { feeding } from '../volumes.ts';
import { baseOf, historyOf, type LogPart, logKeptMs } from './parts.ts';
import { type LogPath, pathOf, shortText } from './path.ts';
import { replayParts } from './replay.ts';
import { endOf, readLog, UnreadablePart } from './transfer.ts';

export interface LogTest {
  readonly backup: Backup;
  readonly path: LogPath;
}

/** Why the log after the newest backup is incomplete. `record` is what the holder had saved before the listing. */
export function gapAfter(
  catalog: Catalog,
  newest: Backup,
  record: LogRecord | undefined,
  nowMs: number,
): string | null {
  const { isShort, reachedMs, parts } = pathOf(catalog, newest, { nowMs });
  const base = baseOf(newest);
  const lacksEnd = base && record?.history === base.history && (parts.at(-1) ?? base).end < (record.savedEnd ?? 0);
  return isShort || lacksEnd ? shortText(newest.subject, reachedMs) : null;
}

/** The gaps of the last week between the backups of each history of a volume, oldest first. Its holder reports `record.gap`. */
export function gapsBefore(
  catalog: Catalog,
  { cluster, subject }: Backup,
  record: LogRecord | undefined,
  nowMs: number,
): readonly LogGap[] {
  const own = catalog.backups.filter((each) => each.cluster === cluster && each.subject === subject && baseOf(each));
  const partsOf = groupBy(catalog.logs, historyOf);
  const gaps: LogGap[] = [];
  for (const [history, series] of groupBy(own.toReversed(), (each) => baseOf(each)?.history ?? '')) {
    // Reading these small objects is many times faster, and there can be 10,000 for each backup.
    const spans = partsOf.get(history)?.map((part) => ({ from: part.from, end: part.end, part })) ?? [];
    // The holder may still be catching up with the newest backup.
    const savedEnd = (record?.history === history ? record.savedEnd : undefined) ?? Number.POSITIVE_INFINITY;
    for (const [index, next] of series.slice(1).entries()) {
      if (next.atMs < nowMs - logKeptMs) continue;
      const backup = series[index] as Backup;
      const [from, end] = [baseOf(backup)?.end ?? 0, baseOf(next)?.end ?? 0];
      const logs = spans.filter((span) => span.end > from && span.from < end).map(({ part }) => part);
      const { parts, reachedMs } = pathOf({ backups: [], logs }, backup, { untilMs: next.atMs, nowMs });
      const isWhole = reachedMs >= next.atMs || (parts.at(-1)?.end ?? from) >= Math.min(end, savedEnd);
      const isKnown = record?.gap && record.gap.fromMs <= reachedMs && next.atMs <= (record.gap.toMs ?? next.atMs);
      if (isWhole || isKnown) continue;
      const joined = gaps.at(-1)?.toMs === reachedMs ? gaps.pop() : undefined;
      gaps.push({ fromMs: joined?.fromMs ?? reachedMs, toMs: next.atMs });
    }
  }
  return gaps.sort((a, b) => a.fromMs - b.fromMs);
}

export class DamagedLog extends Error {
  /** The log is sound at least up to this time. */
  readonly soundMs: number;

  constructor(message: string, soundMs: number) {
    super(message);
    this.soundMs = soundMs;
  }
}

/** The test usually follows a full backup at once. It then replays the log before that, from an earlier backup. */
export function logTestOf(catalog: Catalog, newest: Backup, nowMs: number): LogTest | undefined {
  const history = baseOf(newest)?.history;
  for (const backup of catalog.backups) {
    if (history === undefined || baseOf(backup)?.history !== history || backup.atMs > newest.atMs) continue;
    const path = pathOf(catalog, backup, { nowMs });
    if (path.parts.length > 0) return { backup, path };
  }
  return undefined;
}

function isReadable(restic: Restic, part: LogPart): Promise<boolean> {
  return endOf(readLog(restic, [part], part.from), part.from).then(
    () => true,
    () => false,
  );
}

/** Replays the log on this host as a restore does, gives the result to `start`, and deletes it again. Throws `DamagedLog`. */
export async function tryLog(
  { restic, keeper }: { readonly restic: Restic; readonly keeper: Keeper },
  { backup, path }: LogTest,
  start: (files: { readonly tar: AsyncIterable<Buffer>; readonly bytes: number }) => Promise<TrialResult>,
): Promise<TrialResult> {
  const { subject: volume, meta, parts } = backup;
  const from = baseOf(backup)?.end ?? 0;
  const bytes = parts[0].bytes + (path.parts.at(-1)?.end ?? from) - from;
  const made: string[] = [];
  const fail = async (error: unknown): Promise<never> => {
    const text = `the log after the backup ${shortId(backup.id)} of ${volume} fails: ${errorText(error)}`;
    if (error instanceof KeeperError && error.code === 'missing') throw new DamagedLog(text, backup.atMs);
    // A fault of the network must not pass for damage.
    if (!(error instanceof UnreadablePart) || (await isReadable(restic, error.part))) throw new Error(text);
    await repositoryId(restic);
    throw new DamagedLog(text, Math.max(backup.atMs, path.parts[path.parts.indexOf(error.part) - 1]?.atMs ?? 0));
  };
  try {
    const { pool } = await keeper.list();
    // The files exist twice here, and perhaps once more in the container.
    if (meta === undefined || pool.freeBytes + pool.growthBytes < 4 * bytes)
      throw new KeeperError('full', `the leader has less than ${formatBytes(4 * bytes)} free for volumes`);
    // Without an identity, nothing takes these snapshots for a copy of the volume.
    const { lineage: _, set: __, ...rest } = meta;
    const id = `test-restore-${randomBytes(4).toString('hex')}`;
    const request = { meta: { ...rest, id, reason: 'import', volume: null } } as const;
    const onProgress = (): void => {};
    await feeding(readPart(restic, parts[0]), onProgress, (stream) => keeper.import(volume, request, stream));
    made.push(id);
    const { snapshot } = await replayParts({ restic, keeper, volume, backup, onProgress }, id, path.parts);
    made.push(snapshot);
    const { stream } = await keeper.export(volume, { snapshot });
    const result = await start({ tar: stream, bytes }).finally(() => stream.destroy());
    if (result.outcome !== 'started') return result;
    return { ...result, text: `${result.text}, with the log up to ${utcText(path.reachedMs)}` };
  } catch (error) {
    // A failed import says nothing about the log. The full backup is then tested without the keeper.
    const isUnable =
      error instanceof KeeperError &&
      (made.length === 0 || ['absent', 'full', 'busy', 'unsupported'].includes(error.code));
    if (!isUnable) return await fail(error);
    await endOf(readLog(restic, path.parts, from), from).catch(fail);
    return { outcome: 'skipped', text: errorText(error) };
  } finally {
    // The keeper's retention removes what is left.
    for (const id of made.reverse()) await keeper.discard(volume, id).catch(() => {});
  }
}

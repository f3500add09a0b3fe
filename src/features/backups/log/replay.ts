// Makes a snapshot of a full backup and the log after it.

import { type Keeper, KeeperError } from '../../../apps/storage/model/keeper-api.ts';
import { preciseUtcText } from '../../../base/time-text.ts';
import { type Backup, type Catalog, shortId } from '../catalog.ts';
import type { Reached } from '../model/api.ts';
import { repositoryId } from '../repository.ts';
import type { Restic } from '../restic.ts';
import { feeding, fetchBackup } from '../volumes.ts';
import { baseOf, type LogPart } from './parts.ts';
import { branchText, type LogPath, pathOf, shortText } from './path.ts';
import { readLog, UnreadablePart } from './transfer.ts';

export interface ReplayWish {
  readonly restic: Restic;
  readonly keeper: Keeper;
  readonly catalog: Pick<Catalog, 'backups' | 'logs'>;
  readonly volume: string;
  readonly backup: Backup;
  /** Default: the end of the log. If the backup is later and no log leads to this time, the result is the backup. */
  readonly untilMs?: number | undefined;
  /** At a gap or at damage, it returns the state before that, with `shortfall`. Default: it throws. */
  readonly acceptsLess?: boolean;
  readonly onProgress: (bytes: number) => void;
}

export interface Fetched {
  readonly snapshot: string;
  /** The snapshot of the full backup. */
  readonly base: string;
  readonly reached: Reached;
}

export async function fetchWithLog(wish: ReplayWish): Promise<Fetched> {
  const { restic, keeper, catalog, volume, backup, untilMs, onProgress } = wish;
  if (untilMs !== undefined && untilMs <= backup.atMs) {
    const earlier = backupReaching(catalog, backup, untilMs);
    if (earlier) return fetchWithLog({ ...wish, backup: earlier });
    const base = await fetchBackup(restic, keeper, volume, backup, onProgress);
    return { snapshot: base, base, reached: { atMs: backup.atMs } };
  }
  const damaged = new Set<string>();
  const retried = new Set<string>();
  let damage: string | undefined;
  const plan = (): LogPath => {
    const path = pathOf(catalog, backup, { untilMs, nowMs: Date.now(), damaged });
    if (!path.isShort || wish.acceptsLess) return path;
    throw new Error(
      `${shortText(backup.subject, path.reachedMs, damage)}, so nothing was changed. To restore that time, use --at "${preciseUtcText(path.reachedMs)}". For later backups, see: stellwerk backups list ${backup.subject}. The hosts may still have the time; see: stellwerk db restore`,
    );
  };
  let path = plan();
  const base = await fetchBackup(restic, keeper, volume, backup, onProgress);
  for (; ; path = plan()) {
    const { parts, reachedMs, isShort, leftMs } = path;
    const reached = {
      atMs: reachedMs,
      ...(isShort && { shortfall: shortText(backup.subject, reachedMs, damage) }),
      ...(leftMs !== undefined && { warning: branchText(backup, volume, leftMs) }),
    };
    // Without parts, a replay still tells whether the backup has commits after the time.
    if (baseOf(backup) === undefined || (parts.length === 0 && untilMs === undefined))
      return { snapshot: base, base, reached };
    try {
      const { snapshot, lastCommitMs = 0 } = await replayParts(wish, base, parts);
      // The parts of an unfinished backlog have commits after their time.
      return { snapshot, base, reached: { ...reached, atMs: Math.max(reachedMs, lastCommitMs) } };
    } catch (error) {
      const code = error instanceof KeeperError ? error.code : null;
      const earlier = code === 'conflict' && untilMs !== undefined && backupBefore(catalog.backups, backup);
      if (earlier) return fetchWithLog({ ...wish, backup: earlier });
      if (error instanceof UnreadablePart) {
        // A fault of the network must not pass for damage.
        await repositoryId(restic);
        (retried.has(error.part.id) ? damaged : retried).add(error.part.id);
      } else if (code === 'missing' && parts.length > 0) {
        // The keeper does not say which part is unsound.
        for (const { id } of parts.slice(Math.floor(parts.length / 2))) damaged.add(id);
      } else throw error;
      damage = (error as Error).message;
    }
  }
}

/** `base` is the snapshot that was made from the backup. */
export function replayParts(
  { restic, keeper, volume, backup, untilMs, onProgress }: Omit<ReplayWish, 'catalog'>,
  base: string,
  parts: readonly LogPart[],
): ReturnType<Keeper['replay']> {
  // The label makes a repeated call find the snapshot.
  const label = [base, 'with the log', shortId(parts.at(-1)?.id ?? ''), untilMs].filter(Boolean).join(' ');
  const request = { snapshot: base, label, ...(untilMs !== undefined && { untilMs }) };
  return feeding(
    readLog(restic, parts, baseOf(backup)?.end ?? 0),
    (bytes) => onProgress(backup.parts[0].bytes + bytes),
    (stream) => keeper.replay(volume, request, stream),
  );
}

/** `--at` also chooses a backup from later in its second. This is an earlier one whose log leads to the instant itself. */
export function backupReaching(catalog: ReplayWish['catalog'], backup: Backup, untilMs: number): Backup | undefined {
  const earlier = baseOf(backup) && backupBefore(catalog.backups, { ...backup, atMs: untilMs });
  return earlier && pathOf(catalog, earlier, { untilMs, nowMs: untilMs }).reachedMs >= untilMs ? earlier : undefined;
}

/** The snapshot of a backup is taken a moment after the time in its receipt, so the wanted time may precede it. */
function backupBefore(backups: readonly Backup[], backup: Backup): Backup | undefined {
  return backups.find((each) => each.atMs < backup.atMs && baseOf(each)?.history === baseOf(backup)?.history);
}

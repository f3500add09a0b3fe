// Decides which parts of logs are deleted, and which full backups the others need.
import { groupBy } from '../../../base/group-by.ts';
import type { Backup, Catalog } from '../catalog.ts';
import { setOf } from '../sets.ts';
import { baseOf, historyOf, type LogPart, logKeptMs } from './parts.ts';

const dayMs = 86_400_000;
/** A replay puts all log since its base on the disk. A base is worth keeping after this much, or after its own size. */
const minReplayBytes = 2 ** 30;

/** The backups that have a log, oldest first. */
function byHistory(backups: readonly Backup[]): ReadonlyMap<string, readonly Backup[]> {
  const logged = backups.filter((each) => baseOf(each) !== undefined).sort((a, b) => a.atMs - b.atMs);
  return groupBy(logged, (each) => baseOf(each)?.history ?? '');
}

/** The backup from which the first second of the last week is reached. */
function anchorOf(series: readonly Backup[], nowMs: number): Backup | undefined {
  return series.findLast(({ atMs }) => atMs <= nowMs - logKeptMs) ?? series[0];
}

/** Takes the sets out of `expired` that the log of the last week needs. A history that expires as a whole needs none. */
export function withoutLogBases(
  { backups, logs }: Catalog,
  expired: readonly Backup[],
  nowMs: number,
): readonly Backup[] {
  const [doomed, parts] = [new Set(expired), groupBy(logs, historyOf)];
  const needed = [...byHistory(backups)].flatMap(([history, series]) =>
    series.every((each) => doomed.has(each)) ? [] : basesOf(series, parts.get(history) ?? [], nowMs),
  );
  const sets = new Set(needed.map(setOf));
  return expired.filter((each) => !sets.has(setOf(each)));
}

function basesOf(series: readonly Backup[], parts: readonly LogPart[], nowMs: number): readonly Backup[] {
  const anchor = anchorOf(series, nowMs);
  const recent = parts.filter(({ atMs }) => atMs >= nowMs - logKeptMs);
  if (anchor === undefined || recent.length === 0) return [];
  const [starts, ends] = [new Set(parts.map(({ from }) => from)), new Set(parts.map(({ end }) => end))];
  const endOf = (backup: Backup): number => baseOf(backup)?.end ?? 0;
  const later = series.slice(series.indexOf(anchor) + 1);
  const kept = [anchor];
  for (const [index, backup] of later.entries()) {
    const [end, next] = [endOf(backup), later[index + 1]];
    const bytes = end - endOf(kept.at(-1) ?? anchor);
    const followsGap = starts.has(end) && !ends.has(end);
    // One a day lets the anchor advance, and with it the start of the log.
    const endsDay = next === undefined || Math.floor(next.atMs / dayMs) > Math.floor(backup.atMs / dayMs);
    if (endsDay || (bytes !== 0 && followsGap) || bytes > Math.max(minReplayBytes, backup.parts[0].bytes))
      kept.push(backup);
  }
  return kept;
}

/**
 * The parts that no time of the last week needs once `doomed` are gone. Those after the last backup of a history stay as
 * long as that backup, because they have its last writes.
 */
export function expiredParts(
  { backups, logs, unreadable }: Catalog,
  doomed: readonly Backup[],
  nowMs: number,
): readonly LogPart[] {
  if (unreadable > 0) return [];
  const gone = new Set(doomed);
  const histories = byHistory(backups.filter((each) => !gone.has(each)));
  const anchors = new Map([...histories].map(([history, series]) => [history, anchorOf(series, nowMs)]));
  return logs.filter((part) => part.readMs < (anchors.get(historyOf(part))?.atMs ?? Number.POSITIVE_INFINITY));
}

/** The parts that a larger one repeats. A forged part could claim that, so `backups expire` does not use this. */
export function repeatedParts(logs: readonly LogPart[]): readonly LogPart[] {
  const merged = new Set(logs.map((part) => part.merged));
  return [...groupBy(logs, ({ group }) => group)].flatMap(([group, parts]) => {
    const whole = parts.reduce((a, b) => (b.end > a.end ? b : a));
    return merged.has(group) ? parts.filter((part) => part !== whole && part.from >= whole.from) : [];
  });
}

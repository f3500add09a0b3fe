// Decides which parts of the log lead from a full backup to a time.
import { groupBy } from '../../../base/group-by.ts';
import { preciseUtcText, utcText } from '../../../base/time-text.ts';
import { type Backup, type Catalog, shortId } from '../catalog.ts';
import type { LogGap } from '../model/api.ts';
import { baseOf, historyOf, type LogPart, logKeptMs } from './parts.ts';

export interface LogPath {
  /** Each begins where the one before it ends. */
  readonly parts: readonly LogPart[];
  /** The backup and these parts have all commits up to this time. */
  readonly reachedMs: number;
  /** The repository shows that the database has gone on, but lacks the way there. */
  readonly isShort: boolean;
  /** The end of an earlier branch that the parts leave out. A host that is reset to an earlier disk begins a new one. */
  readonly leftMs?: number;
}

export interface LogWish {
  /** Default: the end of the log. */
  readonly untilMs?: number | undefined;
  readonly nowMs: number;
  /** The ids of parts that cannot be read. */
  readonly damaged?: ReadonlySet<string>;
}

const maxNamedGaps = 3;

export function pathOf({ backups, logs }: Pick<Catalog, 'backups' | 'logs'>, backup: Backup, wish: LogWish): LogPath {
  const { untilMs = Number.POSITIVE_INFINITY, nowMs, damaged } = wish;
  const base = baseOf(backup);
  if (base === undefined) return { parts: [], reachedMs: backup.atMs, isShort: false };
  const later = logs.filter(
    (part) => part.end > base.end && part.readMs >= backup.atMs && historyOf(part) === base.history,
  );
  const previous = links(
    later.filter(({ id }) => !damaged?.has(id)),
    base.end,
  );
  const reachable = [...previous.keys()].sort((a, b) => a.atMs - b.atMs || a.end - b.end);
  const repeats = repetitionIn(later);
  // Only a part that continues the last one before the time proves that the branch has lasted until then.
  const continuing = continuations(previous, lastBefore(later, backup.atMs, untilMs), repeats);
  const last =
    reachable.find((part) => part.atMs >= untilMs && continuing.has(part)) ??
    reachable.findLast(({ atMs }) => atMs < untilMs);
  const parts: LogPart[] = [];
  for (let part = last; part !== undefined; part = previous.get(part)) parts.push(part);
  const reachedMs = Math.max(backup.atMs, Math.min(untilMs, last?.atMs ?? 0));
  const end = last?.end ?? base.end;
  const hasGoneOn = (other: Backup): boolean => {
    if (other.cluster !== backup.cluster || other.meta?.volume?.id !== backup.meta?.volume?.id) return false;
    // A former holder may still save its outdated data.
    if ((other.meta?.volume?.generation ?? 0) < (backup.meta?.volume?.generation ?? 0)) return false;
    const its = baseOf(other);
    return other.atMs > reachedMs && (its?.history !== base.history || its.end > end);
  };
  // An idle database has no part after its last write, so the end of the log alone is no gap.
  const isLater = (part: LogPart): boolean =>
    part.atMs === last?.atMs ? part.end > end : part.atMs > (last?.atMs ?? 0) && part.end !== end;
  const isShort =
    reachedMs < untilMs && untilMs >= nowMs - logKeptMs && (later.some(isLater) || backups.some(hasGoneOn));
  const [ends, groups] = [new Set(parts.map((part) => part.end)), groupBy(parts, ({ group }) => group)];
  const left = reachable.findLast(
    (part) =>
      part.readMs < Math.min(untilMs, last?.readMs ?? 0) &&
      !ends.has(part.end) &&
      !groups.get(part.group)?.some((whole) => repeats(whole, part)),
  );
  return { parts: parts.reverse(), reachedMs, isShort, ...(left && { leftMs: left.atMs }) };
}

/** The parts of a backlog keep the time of the part before them, but may be of another branch. That part counts. */
function lastBefore(parts: readonly LogPart[], afterMs: number, untilMs: number): LogPart | undefined {
  const timely = parts.filter(({ atMs }) => atMs > afterMs && atMs < untilMs);
  return timely.sort((a, b) => a.atMs - b.atMs || b.end - a.end).at(-1);
}

type Repeats = (whole: LogPart, part: LogPart) => boolean;

/** Whether a part is the merge of another one's group. */
function repetitionIn(parts: readonly LogPart[]): Repeats {
  const starts = new Map<string, number>();
  for (const { group, from } of parts) starts.set(group, Math.min(from, starts.get(group) ?? from));
  return (whole, part) => whole.group === part.group && whole.from === starts.get(part.group) && whole.end >= part.end;
}

/** The parts whose paths have the records of `first`. All, if there is none. */
function continuations(
  previous: Links,
  first: LogPart | undefined,
  repeats: Repeats,
): ReadonlySet<LogPart | undefined> {
  const found = new Set<LogPart | undefined>();
  for (const [part, before] of previous)
    if (first === undefined || part.end === first.end || repeats(part, first) || found.has(before)) found.add(part);
  return found;
}

/** In the order of their ends. */
type Links = ReadonlyMap<LogPart, LogPart | undefined>;

/**
 * The parts that can be reached from a position, each with the one before it. Only exact ends are joined, because a
 * host that was reset to an earlier disk writes other records at the same positions.
 */
function links(parts: readonly LogPart[], start: number): Links {
  const [previous, byEnd] = [new Map<LogPart, LogPart | undefined>(), new Map<number, LogPart>()];
  // Of two attempts to save a part, the first may be cut off.
  for (const part of parts.toSorted((a, b) => a.end - b.end || a.readMs - b.readMs)) {
    if (part.from > start && !byEnd.has(part.from)) continue;
    previous.set(part, byEnd.get(part.from));
    byEnd.set(part.end, part);
  }
  return previous;
}

/** The `reachedMs` of each backup with a log, for the end of that log. It reads the links of each history only once. */
export function logEnds({ backups, logs }: Pick<Catalog, 'backups' | 'logs'>): ReadonlyMap<Backup, number> {
  const histories = new Map([...groupBy(logs, historyOf)].map(([history, parts]) => [history, withReach(parts)]));
  const ends = new Map<Backup, number>();
  for (const backup of backups) {
    const base = baseOf(backup);
    if (base === undefined) continue;
    let reachedMs = backup.atMs;
    for (const { from, end, readMs, reachMs } of histories.get(base.history) ?? []) {
      if (end <= base.end) break;
      if (from <= base.end && readMs >= backup.atMs) reachedMs = Math.max(reachedMs, reachMs);
    }
    ends.set(backup, reachedMs);
  }
  return ends;
}

/** Each part with the latest time to which it leads, from the highest end to the lowest. */
function withReach(parts: readonly LogPart[]): readonly Record<'from' | 'end' | 'readMs' | 'reachMs', number>[] {
  const byStart = new Map<number, number>();
  return parts
    .toSorted((a, b) => b.end - a.end)
    .map(({ from, end, atMs, readMs }) => {
      const reachMs = Math.max(atMs, byStart.get(end) ?? 0);
      byStart.set(from, Math.max(reachMs, byStart.get(from) ?? 0));
      return { from, end, readMs, reachMs };
    });
}

/** A warning about the `leftMs` of a path. */
export function branchText({ id, subject }: Backup, volume: string, leftMs: number): string {
  return `The saved log of ${subject} has two branches, as after a reset of its host to an earlier disk. This restore leaves out the branch that ends at ${utcText(leftMs)}. To restore that one:  stellwerk backups restore ${volume} --backup ${shortId(id)} --at "${preciseUtcText(leftMs)}"`;
}

export function gapText({ fromMs, toMs }: LogGap): string {
  return toMs === undefined ? `since ${utcText(fromMs)}` : `from ${utcText(fromMs)} to ${utcText(toMs)}`;
}

export function gapsText(gaps: readonly LogGap[]): string {
  const more = gaps.length > maxNamedGaps ? `, and ${gaps.length - maxNamedGaps} earlier` : '';
  return gaps.slice(-maxNamedGaps).map(gapText).join(', ') + more;
}

/** A clause about a path that is short. */
export function shortText(subject: string, reachedMs: number, damage?: string): string {
  const reason = damage === undefined ? 'has a gap' : 'is damaged';
  return `the saved log of ${subject} ${reason} after ${utcText(reachedMs)}${damage === undefined ? '' : ` (${damage})`}`;
}

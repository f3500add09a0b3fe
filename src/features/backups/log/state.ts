// What the hosts know about the saving of a volume's log, and the decisions that follow from it.

import type { Parsed } from '../../../base/schema.ts';
import { scaled } from '../../../base/time-scale.ts';
import type { LogGap, LogView, Success } from '../model/api.ts';
import type { LogRecord } from '../records.ts';
import type { cursorSchema } from '../stored.ts';

export type Wanted = NonNullable<LogRecord['wanted']>;
export type Cursor = Parsed<typeof cursorSchema>;

/** The parts since the last merge. */
export interface Group {
  readonly id: string;
  readonly from: number;
  readonly count: number;
  /** As in a part. */
  readonly merged?: string;
}

export const saveEveryMs = scaled(60_000);
export const lateAfterMs = scaled(5 * 60_000);
/** A backlog is cut into parts of about this size, so that an interruption loses little and other databases get their turn. */
export const maxPartBytes = scaled(256 * 2 ** 20);
const retryMs = scaled(10_000);
/** An hour of writes. */
const groupParts = Math.max(2, scaled(60));
/** A merge uploads its bytes again. It must replace enough parts, and must not delay the next minute by much. */
const [groupBytes, minGroupParts] = [64 * 2 ** 20, 10];

/** All hosts save at the same moments, so that pruning finds the repository unlocked in between. */
export function nextSaveMs(nowMs: number, hasFailed: boolean): number {
  const nextMs = (Math.floor(nowMs / saveEveryMs) + 1) * saveEveryMs;
  return hasFailed ? Math.min(nextMs, nowMs + retryMs) : nextMs;
}

/** Where the log continues after this full backup. Undefined: it is of another history, or too early. */
export function cursorAfter(last: Success | null | undefined, history: string, afterMs: number): Cursor | undefined {
  return last?.log?.history === history && last.atMs > afterMs ? { ...last.log, atMs: last.atMs } : undefined;
}

/** `merge`: the part that ends at `end` repeats its group. `begin`: it begins a new group. */
export function groupStep(group: Group | undefined, end: number): 'begin' | 'add' | 'merge' {
  if (group === undefined || end - group.from > 2 * groupBytes) return 'begin';
  return group.count + 1 >= (end - group.from < groupBytes ? groupParts : minGroupParts) ? 'merge' : 'add';
}

/** When the log needs a full backup. The pause grows if these do not help. */
export function baseDueMs(record: LogRecord | undefined, last: Success | null): number {
  const { wanted, history = '' } = record ?? {};
  if (wanted === undefined || last === null || cursorAfter(last, history, wanted.afterMs))
    return Number.POSITIVE_INFINITY;
  return last.atMs < wanted.sinceMs ? wanted.sinceMs : last.atMs + Math.max(saveEveryMs, last.atMs - wanted.sinceMs);
}

/** The last gap. One begins if the volume has got another history while its log could not be saved. */
export function inheritedGap(before: LogRecord | undefined, history: string): LogGap | undefined {
  if (before?.savedMs === undefined || before.history === history) return before?.gap;
  return (before.failure ?? before.lateSinceMs) === undefined ? before.gap : { fromMs: before.savedMs };
}

/** The record while the host cannot tell whether the database writes. It must assume so. */
export function unseenRecord(record: LogRecord, failure: string, sinceMs: number, nowMs: number): LogRecord {
  return { ...(nowMs - sinceMs > lateAfterMs && { lateSinceMs: sinceMs }), ...record, failure };
}

export function logViewOf({ savedMs, lateSinceMs, failure, wanted, gap }: LogRecord): LogView {
  const obstacle = failure ?? (wanted && 'it waits for a full backup');
  return {
    savedMs: savedMs ?? null,
    ...(lateSinceMs !== undefined && { lateSinceMs }),
    ...(obstacle !== undefined && { obstacle }),
    ...(gap && { gap }),
  };
}

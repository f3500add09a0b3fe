import { parseDuration } from '../../config/duration.ts';
import { parseInteger } from '../../config/number-text.ts';

/** Retention of recorded rounds. Expired rounds are deleted first, then the oldest until the rest fits. */
export interface RecordKeep {
  readonly ms: number;
  readonly bytes: number;
}

/** One day covers a full load cycle and needs little disk space, even with a thousand nodes. */
export const defaultRecordKeep: RecordKeep = { ms: 86_400_000, bytes: 2 ** 30 };

/**
 * Kept regardless of the size limit: faults are investigated within the hour, and recent changes explain the current
 * state.
 */
const minMs = 3_600_000;
const minChanges = 100;

/** `24h,1GiB`: a duration, a size, or both. */
export function parseRecordKeep(text: string): RecordKeep | { readonly problem: string } {
  let keep = defaultRecordKeep;
  for (const part of text.split(',')) {
    const duration = parseDuration(part.trim());
    const size = parseInteger(part.trim().replace(/B$/, ''));
    if ('ms' in duration && duration.ms > 0) keep = { ...keep, ms: duration.ms };
    else if (size !== null && size > 0n && size <= Number.MAX_SAFE_INTEGER) keep = { ...keep, bytes: Number(size) };
    else return { problem: `${JSON.stringify(part)}: expected a duration, a size or both, such as 24h,1GiB` };
  }
  return keep;
}

export interface KeptSegment {
  readonly file: string;
  readonly bytes: number;
  /** Time of its last round. */
  readonly newestMs: number;
  /** Rounds in it that changed the schedule. */
  readonly changes: number;
}

/** Selects the files to delete. `segments` is sorted oldest first and ends with the one being written. */
export function outdatedRecordings(
  segments: readonly KeptSegment[],
  keep: RecordKeep,
  nowMs: number,
): readonly string[] {
  const gone: string[] = [];
  let held = 0;
  let changes = 0;
  for (const [index, { file, bytes, newestMs, changes: own }] of [...segments.entries()].reverse()) {
    const needed = index === segments.length - 1 || nowMs - newestMs < minMs || (own > 0 && changes < minChanges);
    if (!needed && (nowMs - newestMs > keep.ms || held + bytes > keep.bytes)) gone.push(file);
    else held += bytes;
    changes += own;
  }
  return gone;
}

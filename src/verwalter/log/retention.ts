/** A log file. `current` files are still being written and are never deleted. */
export interface LogSegment {
  readonly path: string;
  readonly bytes: number;
  readonly modifiedMs: number;
  readonly current: boolean;
}

export interface LogKeep {
  readonly ms: number;
  readonly bytes: number;
}

/** A month covers most questions about past changes. The size limit keeps logs from filling the disk. */
export const defaultLogKeep: LogKeep = { ms: 30 * 86_400_000, bytes: 2 ** 30 };

/** Selects the files to delete: expired ones, then the oldest until the rest fits the size limit. */
export function outdatedSegments(segments: readonly LogSegment[], keep: LogKeep, nowMs: number): readonly string[] {
  const newestFirst = segments.toSorted((a, b) => b.modifiedMs - a.modifiedMs || (a.path < b.path ? 1 : -1));
  let held = segments.reduce((sum, { current, bytes }) => sum + (current ? bytes : 0), 0);
  const gone: string[] = [];
  for (const { path, bytes, modifiedMs, current } of newestFirst) {
    if (current) continue;
    if (nowMs - modifiedMs > keep.ms || held + bytes > keep.bytes) gone.push(path);
    else held += bytes;
  }
  return gone;
}

// Decides when failed tests of a path are a problem.
import type { Blockage, PathResult } from './api.ts';

/** From the start of one round of tests to that of the next. */
export const roundMs = 4_000;
/** They span 8 s, which is longer than a reload of a firewall or a restart of a daemon. */
const minFailures = 3;

/** The failures of a path since it was last open. */
export interface Streak {
  readonly count: number;
  readonly last: Blockage;
}

export type Streaks<Path> = ReadonlyMap<Path, Streak>;

/** Forgets the paths that have no result. */
export function streaksAfter<Path>(before: Streaks<Path>, results: ReadonlyMap<Path, PathResult>): Streaks<Path> {
  return new Map(
    [...results].flatMap(([path, result]): readonly (readonly [Path, Streak])[] => {
      const streak = before.get(path);
      if (result === 'open') return [];
      if (result === 'unclear') return streak === undefined ? [] : [[path, streak]];
      return [[path, { count: (streak?.count ?? 0) + 1, last: result }]];
    }),
  );
}

export function lastingFailures<Path>(streaks: Streaks<Path>): ReadonlyMap<Path, Blockage> {
  return new Map([...streaks].flatMap(([path, { count, last }]) => (count >= minFailures ? [[path, last]] : [])));
}

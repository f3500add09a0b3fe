import type { NumberRange } from '../../config/ids.ts';
import type { IdMapping } from '../../native/container.ts';

// Maps ids of a container to ids of the host: user_namespaces(7), subuid(5), newuidmap(1).

export type IdKind = 'uid' | 'gid';

/** `count` host ids starting at `first`. */
export interface IdSpan {
  readonly first: number;
  readonly count: number;
}

export interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

export type Outcome<T> = { readonly value: T; readonly warnings: readonly string[] } | { readonly problem: string };

const greatestId = 2 ** 32 - 2;
/** Lower ids belong to users and services, whose files would become writable in containers. */
const minExpected = 65_536;

/**
 * Returns the user's ranges in /etc/subuid or /etc/subgid. `text` is the content of `path`. Lines have the form
 * `NAME:FIRST:COUNT`, where NAME may be a numeric id. `#` starts a comment.
 */
export function subordinateIds(text: string, path: string, user: User, own: number): Outcome<readonly IdSpan[]> {
  const spans: IdSpan[] = [];
  const warnings: string[] = [];
  for (const [index, line] of text.split('\n').entries()) {
    const plain = line.replace(/#.*/, '').trim();
    if (plain === '') continue;
    const [, account, from, amount] = /^([^:\s]+):(\d{1,10}):(\d{1,10})$/.exec(plain) ?? [];
    const span = { first: Number(from), count: Number(amount) };
    if (account === undefined || span.first > greatestId || span.first + span.count - 1 > greatestId) {
      return { problem: `${path}:${index + 1}: Bad syntax: "${line}"` };
    }
    if ((account !== user.name && account !== String(user.uid)) || span.count === 0) continue;
    const last = span.first + span.count - 1;
    if (own !== 0 && own >= span.first && own <= last) {
      return { problem: `${path}:${index + 1}: the range ${span.first}-${last} includes original id ${own}` };
    }
    if (span.first < minExpected) {
      warnings.push(`${path}:${index + 1}: the range starts at ${span.first}; ids below ${minExpected} are in use`);
    }
    spans.push(span);
  }
  return { value: spans, warnings };
}

/** Maps 0 to `own`, and the container's other ids to the granted ranges in order. */
export function requestedMap(
  wanted: readonly NumberRange[],
  granted: readonly IdSpan[],
  own: number,
  kind: IdKind,
): Outcome<readonly IdMapping[]> {
  const map: IdMapping[] = [{ inside: 0, outside: own, count: 1 }];
  const inside = distinct(wanted.map(({ first, last }) => ({ first, count: last - first + 1 })));
  const outside = distinct(granted);
  const required = total(inside);
  const found = total(outside);
  if (required > found) {
    return { problem: `Number of allowed sub${kind}s is too small (required: ${required}, found: ${found})` };
  }
  let place = 0;
  let used = 0;
  for (const span of inside) {
    for (let done = 0; done < span.count;) {
      const from = outside[place]!;
      const count = Math.min(span.count - done, from.count - used);
      map.push({ inside: span.first + done, outside: from.first + used, count });
      done += count;
      used += count;
      if (used === from.count) {
        place += 1;
        used = 0;
      }
    }
  }
  return { value: map, warnings: [] };
}

/** Maps all granted ids, for work on the files of any container. */
export function maximumMap(granted: readonly IdSpan[], own: number): readonly IdMapping[] {
  const map: IdMapping[] = [{ inside: 0, outside: own, count: 1 }];
  let next = 1;
  for (const { first, count } of distinct(granted)) {
    map.push({ inside: next, outside: first, count });
    next += count;
  }
  return map;
}

/** The map for a user without subordinate ids. Root maps to the user, and no other ids exist. */
export function singleMap(own: number): readonly IdMapping[] {
  return [{ inside: 0, outside: own, count: 1 }];
}

/** Maps every available id to itself. `text` is the content of /proc/self/uid_map or gid_map. */
export function identityMap(text: string): readonly IdMapping[] {
  return text
    .split('\n')
    .map((line) => line.trim().split(/\s+/).map(Number))
    .filter((row) => row.length === 3)
    .map(([inside = 0, , count = 0]) => ({ inside, outside: inside, count }));
}

/** Parses the output of mapText; null if it is invalid. */
export function mapOfText(text: string): readonly IdMapping[] | null {
  const rows = text.split('\n').slice(0, -1);
  if (rows.length === 0 || !rows.every((row) => /^\d{1,10} \d{1,10} \d{1,10}$/.test(row))) return null;
  return rows.map((row) => {
    const [inside = 0, outside = 0, count = 0] = row.split(' ').map(Number);
    return { inside, outside, count };
  });
}

/** Whether every id of the first map means the same id of the host in the second, which may have more. */
export function isPartOf(map: readonly IdMapping[], other: readonly IdMapping[]): boolean {
  return map.every(({ inside, outside, count }) => {
    for (let done = 0; done < count;) {
      const id = inside + done;
      const row = other.find((each) => id >= each.inside && id < each.inside + each.count);
      if (row === undefined || row.outside + id - row.inside !== outside + done) return false;
      done += row.inside + row.count - id;
    }
    return true;
  });
}

/** Formats a map like /proc/PID/uid_map, as `INSIDE OUTSIDE COUNT` lines. */
export function mapText(map: readonly IdMapping[]): string {
  return map.map(({ inside, outside, count }) => `${inside} ${outside} ${count}\n`).join('');
}

/** The host id for a container id; undefined if it is not mapped. */
export function outsideId(map: readonly IdMapping[], id: number): number | undefined {
  const row = map.find(({ inside, count }) => id >= inside && id < inside + count);
  return row && row.outside + id - row.inside;
}

/**
 * Converts a map for a nested user namespace: host ids in `map` become ids inside `outer`. Returns null if `outer` does
 * not map one of them.
 */
export function mapWithin(outer: readonly IdMapping[], map: readonly IdMapping[]): readonly IdMapping[] | null {
  const within: IdMapping[] = [];
  for (const { inside, outside, count } of map) {
    for (let done = 0; done < count;) {
      const id = outside + done;
      const row = outer.find((each) => id >= each.outside && id < each.outside + each.count);
      if (row === undefined) return null;
      const part = Math.min(count - done, row.outside + row.count - id);
      within.push({ inside: inside + done, outside: row.inside + id - row.outside, count: part });
      done += part;
    }
  }
  return within;
}

/** The inverse of mapWithin: ids inside `outer` become host ids. */
export function mapThrough(outer: readonly IdMapping[], map: readonly IdMapping[]): readonly IdMapping[] | null {
  return mapWithin(
    outer.map(({ inside, outside, count }) => ({ inside: outside, outside: inside, count })),
    map,
  );
}

function total(spans: readonly IdSpan[]): number {
  return spans.reduce((sum, { count }) => sum + count, 0);
}

/** Removes id 0 and overlaps with earlier spans, because the kernel rejects overlapping maps. */
function distinct(spans: readonly IdSpan[]): readonly IdSpan[] {
  const kept: IdSpan[] = [];
  for (const span of spans) {
    let pieces: readonly IdSpan[] = [span];
    for (const taken of [{ first: 0, count: 1 }, ...kept]) pieces = pieces.flatMap((piece) => without(piece, taken));
    kept.push(...pieces);
  }
  return kept;
}

function without(span: IdSpan, taken: IdSpan): readonly IdSpan[] {
  const end = span.first + span.count;
  const takenEnd = taken.first + taken.count;
  if (takenEnd <= span.first || taken.first >= end) return [span];
  const before = { first: span.first, count: Math.max(0, taken.first - span.first) };
  const after = { first: takenEnd, count: Math.max(0, end - takenEnd) };
  return [before, after].filter(({ count }) => count > 0);
}

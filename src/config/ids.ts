import { readFileSync } from 'node:fs';
import { list } from './record.ts';
import { integer, type Schema, scalar } from './schema.ts';

/** 2^32 - 1 means "no id" to the kernel (setresuid(2)). */
export const greatestId = 2 ** 32 - 2;

export const idNumber = integer({ min: 0, max: greatestId }, 'an id');

export interface NumberRange {
  readonly first: number;
  /** Inclusive. */
  readonly last: number;
}

/** `N` or `A-B`. */
export function rangeOf(what: string, min: number, max: number): Schema<NumberRange> {
  return scalar(`${what} N or a range A-B from ${min} to ${max}`, (text) => {
    const [, from, to = from] = /^(\d{1,10})(?:-(\d{1,10}))?$/.exec(text) ?? [];
    if (from === undefined || to === undefined) return null;
    const range = { first: Number(from), last: Number(to) };
    return range.first >= min && range.last <= max && range.first <= range.last ? range : null;
  });
}

export const idRanges = list(rangeOf('an id', 0, greatestId));

/** Looks up a user's uid in /etc/passwd. Returns null for an unknown name. */
export function uidOf(user: string, file = '/etc/passwd'): number | null {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch {
    return null;
  }
  const [, , uid] = text.split('\n').flatMap((line) => (line.startsWith(`${user}:`) ? line.split(':') : []));
  return uid === undefined ? null : Number(uid);
}

/** The names of /etc/passwd by uid. If a uid has several, the first one counts, as for getpwuid(3). */
export function userNames(file = '/etc/passwd'): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  try {
    for (const line of readFileSync(file, 'utf8').split('\n')) {
      const [name, , uid] = line.split(':');
      if (name && uid && !names.has(Number(uid))) names.set(Number(uid), name);
    }
  } catch {
    // Without the file, users have numbers only.
  }
  return names;
}

/** A user of this host, by uid or name. */
export const userId = scalar('a uid, or the name of a user of this host', (text) => {
  if (!/^\d+$/.test(text)) return uidOf(text);
  return Number(text) <= greatestId ? Number(text) : null;
});

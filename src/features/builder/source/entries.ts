// The files of a source, as the client and the builder compare them.
import { createHash } from 'node:crypto';

/** `path` begins with a slash, and has one character for each byte. */
export type Entry = { readonly path: string } & (
  | { readonly kind: 'folder'; readonly mode: number }
  | { readonly kind: 'link'; readonly target: string }
  | { readonly kind: 'file'; readonly mode: number; readonly size: number; readonly mtimeMs: number }
);

export interface HashedEntry {
  readonly entry: Entry;
  /** Of everything but the time. */
  readonly hash: string;
}

export const hashLength = 12;
/** Their hashes fit into one line. Further entries are sent each time. */
export const maxComparedEntries = 150_000;

export function hashed(entry: Entry, digests: readonly string[] = []): HashedEntry {
  const traits = entry.kind === 'link' ? entry.target : entry.mode;
  const text = JSON.stringify([entry.path, entry.kind, traits, digests]);
  return { entry, hash: createHash('sha256').update(text).digest('base64').slice(0, hashLength) };
}

export function listingOf(present: readonly HashedEntry[]): string {
  return present
    .slice(0, maxComparedEntries)
    .map(({ hash }) => hash)
    .join('');
}

/** `dropped` has positions in the listing. */
export function difference<T extends HashedEntry>(
  listing: string,
  wanted: readonly T[],
): { readonly dropped: readonly number[]; readonly added: readonly T[] } {
  const present = listing.match(new RegExp(`.{${hashLength}}`, 'g')) ?? [];
  const [has, wants] = [new Set(present), new Set(wanted.map(({ hash }) => hash))];
  return {
    dropped: present.flatMap((hash, index) => (wants.has(hash) ? [] : index)),
    added: wanted.filter(({ hash }) => !has.has(hash)),
  };
}

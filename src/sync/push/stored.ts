// The caches of the last scan of a folder.
import * as v from 'valibot';

export const scanFacts = v.object({
  id: v.string(),
  indexBytes: v.number(),
  bytes: v.number(),
  files: v.number(),
  /** Numbers of entries that lose something or are left out. */
  special: v.number(),
  setId: v.number(),
  withAttributes: v.number(),
  /** Entries that only root can read on the nodes. */
  private: v.number(),
});

/** By the state of the whole folder. */
export const treeCache = v.array(v.tuple([v.string(), scanFacts]));

export type Content = readonly [digests: readonly string[], hasAttributes: boolean];

function isEntry(entry: unknown): boolean {
  if (!Array.isArray(entry) || typeof entry[0] !== 'string' || !Array.isArray(entry[1])) return false;
  const [digests, hasAttributes]: readonly unknown[] = entry[1];
  return (
    Array.isArray(digests) && digests.every((each) => typeof each === 'string') && typeof hasAttributes === 'boolean'
  );
}

/** By the stamp of a file. Schemas of tuples would copy each entry, which takes 75 ms for 50 000 files. */
export const filesCache = v.custom<readonly (readonly [stamp: string, Content])[]>(
  (entries) => Array.isArray(entries) && entries.every(isEntry),
);

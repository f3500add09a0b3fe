// How far a drain has come in the files of one log. The files are its only buffer, so it counts their lines as they
// appear. When a file is deleted, the number of its unsent lines is known.

export interface FilePosition {
  /** The inode and a hash of the first line. A rotation changes the name, and a new file often gets the inode of a deleted one. */
  readonly id: string;
  /** N of NAME.log.N at the last look; 0 for NAME.log. */
  readonly number: number;
  /** Inode, size and modification time. A file need not be opened while they stay the same. */
  readonly stamp: string;
  /** The bytes that need not be sent any more. */
  readonly done: number;
  /** The end of the last complete line. */
  readonly end: number;
  /** The lines between `done` and `end`. */
  readonly waiting: number;
  /** The first waiting lines, which the receiver may have got without answering. */
  readonly unconfirmed?: number;
  /** The last look has not found it. */
  readonly isMissing?: true;
}

export interface Compared {
  /** Oldest first. */
  readonly files: readonly FilePosition[];
  readonly lostLines: number;
  /** Further lines may be lost. */
  readonly hasGap: boolean;
}

/**
 * - `sending`: a batch is on its way, and may have the lines of a missing file.
 * - `unwatchedSinceMs`: the agent has just started.
 */
export type Moment = 'usual' | 'sending' | { readonly unwatchedSinceMs: number };

/** The logs of ended instances are deleted all the time. Those that were silent for this long have probably had no more lines. */
const quietMs = 120_000;

/** A look during a rotation can miss a file, so only the second miss counts as its deletion. */
export function compareFiles(
  known: readonly FilePosition[],
  found: readonly FilePosition[],
  moment: Moment = 'usual',
): Compared {
  const absent = known.filter(({ id }) => !found.some((file) => file.id === id));
  const deleted = absent.filter(({ isMissing }) => isMissing && moment !== 'sending');
  const missing = absent
    .filter((file) => !deleted.includes(file))
    .map((file) => ({ ...file, isMissing: true as const }));
  // The file that was being written may have grown after the last look.
  const mayHaveGrown = ({ stamp }: FilePosition): boolean =>
    found.length > 0 || (typeof moment === 'object' && modifiedMsOf(stamp) > moment.unwatchedSinceMs - quietMs);
  const hasUnseenEnd = deleted.some((file) => file.number === 0 && mayHaveGrown(file));
  return {
    files: [...missing, ...found.toSorted((a, b) => b.number - a.number)],
    lostLines: deleted.reduce((sum, { waiting, unconfirmed = 0 }) => sum + Math.max(0, waiting - unconfirmed), 0),
    hasGap: hasUnseenEnd || deleted.some(({ unconfirmed }) => unconfirmed),
  };
}

function modifiedMsOf(stamp: string): number {
  return Number(stamp.split(' ').at(-1));
}

/** Lines that have been read from a file. */
export interface Advance {
  readonly id: string;
  readonly bytes: number;
  readonly lines: number;
}

export function advanced(file: FilePosition, { bytes, lines }: Advance): FilePosition {
  const { done, waiting, unconfirmed = 0, ...rest } = file;
  return {
    ...rest,
    done: done + bytes,
    waiting: Math.max(0, waiting - lines),
    ...(unconfirmed > lines && { unconfirmed: unconfirmed - lines }),
  };
}

export function doubted(file: FilePosition, { lines }: Advance): FilePosition {
  return { ...file, unconfirmed: Math.max(file.unconfirmed ?? 0, lines) };
}

// What the tree reports about the files that containers write outside their volumes.

/** `written` of a container's status. Absent: it has no files on the disk. */
export interface WrittenStatus {
  /** The upper folder of its overlay. */
  readonly folder: string;
  /** The next start finds them again. */
  readonly isKept: boolean;
  /** It has filled the disk before, so its root is read-only. */
  readonly isSealed?: true;
}

/** The tree has killed a container whose written files were about to fill the disk. */
export interface Overflow {
  readonly name: string;
  readonly bytes: number;
  readonly isKept: boolean;
  readonly atMs: number;
}

/** Long enough to notice that a deployment has discarded data, also over a holiday. */
export const unusedKeptMs = 7 * 24 * 3_600_000;

export const overflowsKeptMs = 10 * 60_000;

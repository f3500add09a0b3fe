/** What a copy has handled so far. */
export interface Tally {
  /** Includes links. */
  files: number;
  bytes: number;
  /** Sockets, pipes and devices. They have no content. */
  special: number;
}

export function emptyTally(): Tally {
  return { files: 0, bytes: 0, special: 0 };
}

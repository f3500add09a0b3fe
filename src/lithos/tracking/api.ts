// What the tree tells about the kernel's table of tracked connections, which all containers of a host share.

/** A sandbox has so many connections that others could be left without. */
export interface Crowding {
  /** Null: no container has most of them. */
  readonly sandbox: string | null;
  /** An estimate from a sample. */
  readonly connections: number;
  /** The size of the table, or the number of source ports. */
  readonly available: number;
  /** Absent: the table is short. Otherwise the source ports for this destination are. */
  readonly destination?: { readonly host: string; readonly port: number };
  /** The filter refuses the new connections of its containers, with `destination` only those that lead there. */
  readonly isRefused: boolean;
}

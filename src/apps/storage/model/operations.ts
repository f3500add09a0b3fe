// The requests that change volumes on one host.

export const operationNames = ['snapshot', 'rename', 'remove', 'unremove', 'discard'] as const;
export type OperationName = (typeof operationNames)[number];

/** The body of POST /v1/volumes/APP/VOLUME/OPERATION. For `snapshot`, VOLUME may be a list with commas. */
export interface OperationRequest {
  readonly host: string;
  /** For `rename`. */
  readonly to?: string;
  /** For `snapshot`. It connects snapshots of several hosts, and makes the request repeatable. */
  readonly label?: string;
  /** For `discard`. */
  readonly snapshot?: string;
}

export interface OperationAnswer {
  /** Of `snapshot`, in the order of the volumes. */
  readonly snapshots?: readonly { readonly id: string; readonly atMs: number }[];
  readonly error?: string;
  /** The obstacle will pass. */
  readonly retry?: true;
}

/** A snapshot first writes out what the programs have written. */
export const operationMs = 120_000;

export interface Answer {
  readonly status: number;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** A streamed body must be closed by the sender. */
  readonly body: Buffer | string | StreamedBody;
  /** Closes the connection, because the rest of the request is not worth reading. */
  readonly close?: boolean;
  /** Present if an equal request may get this answer again without its handler. Returns false once it is outdated. */
  readonly reuse?: () => boolean;
}

/** A body that is read while it is being sent. */
export interface StreamedBody {
  readonly length: number;
  read(at: number, bytes: number): Promise<Buffer>;
  close(): Promise<void>;
}

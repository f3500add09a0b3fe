/** Response types for container output: GET /v1/logs/NAME and the stream /v1/logs. */

/** Limit per response. */
export const maxLines = 10_000;

export interface LogLine {
  /** When it was written, in milliseconds since 1970; null: not known. */
  readonly time: number | null;
  readonly host: string;
  /** SANDBOX/PROCESS.N; null: from a log that several instances share. */
  readonly instance: string | null;
  readonly text: string;
}

export interface LogNote {
  readonly host: string;
  readonly text: string;
}

export interface LogAnswer {
  /** Sorted by time, where the time is known. */
  readonly lines: readonly LogLine[];
  /** Why lines are missing: hosts that did not answer, and logs that cannot be read. */
  readonly notes: readonly LogNote[];
  /** Only in the answer to a search: whether older lines match too. */
  readonly more?: boolean;
}

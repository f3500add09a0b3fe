// How the test restore starts a database. The agent implements it.
import type { Database } from '../databases/of-release.ts';

export interface TrialResult {
  /** `skipped`: it says nothing about the backup. */
  readonly outcome: 'started' | 'failed' | 'skipped';
  readonly text: string;
  /** The reason for a skip may be gone at another attempt. */
  readonly isPassing?: boolean;
}

/** Starts a database on the tar stream of its volume. It need not read all of it. */
export type DatabaseTrial = (
  database: Database,
  backup: { readonly tar: AsyncIterable<Buffer>; readonly bytes: number },
  signal: AbortSignal,
) => Promise<TrialResult>;

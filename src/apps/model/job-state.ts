// What the scheduler stores about jobs and their runs. A detached run counts as a run of the job `run`.

import type { Cause, ObstacleCode } from '../../base/codes.ts';
import type { Mark } from './mark.ts';

export const detachedJob = 'run';

export interface JobState {
  /** `offset` is that of the job's time zone at the time `next`. While the job is switched off, it has only `at`. */
  readonly timer: { readonly at: string; readonly next?: number; readonly offset?: number };
  readonly last?: {
    readonly start: number;
    readonly end: number;
    readonly ok: boolean;
    readonly text: string;
    readonly cause?: Cause;
  };
  /** In a row. A run and its retries count once. */
  readonly failures?: number;
  /** When the first of these failures has ended. */
  readonly failing?: number;
  readonly unplaced?: Readonly<Record<string, string>>;
  /** The codes of `unplaced`. */
  readonly obstacles?: Readonly<Record<string, readonly ObstacleCode[]>>;
  /** Newest first. */
  readonly history?: readonly EndedRun[];
  readonly suspended?: { readonly by: string; readonly since: number };
  readonly queued?: QueuedRun;
  /** The next start in the future, while that of `timer` is due and waits. */
  readonly upcoming?: number;
  /** The present run has held up two starts, or one until it was dropped. */
  readonly skipped?: true;
  /** The last start that was dropped. It stays until a run that has started after `noticed` succeeds. */
  readonly missed?: { readonly at: number; readonly noticed: number; readonly reason: string };
}

/** What a run passes on to its retry. */
export interface RunOrigin {
  /** Absent: 1. */
  readonly attempt?: number;
  /** The number of the first attempt. Absent: its own. */
  readonly first?: number;
  /** Who has started it. Absent: its schedule. */
  readonly by?: string;
  /** Identifies the request of that person, so that a repetition starts nothing. */
  readonly token?: string;
}

/** A retry, or a run whose host was lost before it started. */
export interface QueuedRun extends RunOrigin {
  readonly at: number;
}

/** The further fields of the instance of a job or of a detached run. */
export interface ActiveRun extends RunOrigin {
  /** The program of a detached run. */
  readonly argv?: readonly string[];
  /** When its host was told to start it. `timeout` counts from here. */
  readonly began?: number;
  /** Its `timeout` has passed. Only a report that its host makes after this mark shows that it has not ended before. */
  readonly overdue?: Mark;
  /** It is to be cancelled, with this text as its result. */
  readonly cancel?: string;
  /** It has a result although its program has not ended, so the next run waits until its host has stopped it. */
  readonly interrupted?: true;
  /** Its host has begun to shut down while it had no result. */
  readonly shut_down?: true;
}

/** `unknown`: its host was lost. `missed`: it has never started. */
export type RunOutcome = 'done' | 'failed' | 'timeout' | 'cancelled' | 'unknown' | 'missed';

export interface EndedRun extends Omit<RunOrigin, 'first'> {
  /** The index of its instance. Absent, like the next two, for a missed start. */
  readonly run?: number;
  readonly release?: number;
  readonly host?: string;
  readonly start: number;
  readonly end: number;
  readonly outcome: RunOutcome;
  /** The rest of a sentence about the run. */
  readonly text: string;
  readonly cause?: Cause;
  /** The first words of the program of a detached run. */
  readonly argv?: readonly string[];
}

export function isFailure(outcome: string): boolean {
  return outcome === 'failed' || outcome === 'timeout' || outcome === 'unknown';
}

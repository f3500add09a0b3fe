import type { JsonObject } from '../../base/json.ts';
import type { ExceededLimit } from '../../formats/recording.ts';

/** The summary of a round, as shown in lists. */
export interface RoundHead {
  /** Strictly increasing. Equals the time in ms since the epoch unless the clock was set back. */
  readonly id: number;
  /** `now` of the input. */
  readonly timestamp: number;
  readonly epoch: number;
  readonly reason: string;
  readonly ok: boolean;
  /** The schedule differs from the round's parent. */
  readonly changed: boolean;
  /** Hash of the schedule; null if the round failed. */
  readonly hash: string | null;
  readonly error: string | null;
  /** The limit that has caused the error. */
  readonly limit?: ExceededLimit | undefined;
  readonly durationMs: number;
  /** Hash of the scheduler's source tree, including the bundled modules. */
  readonly schedulerHash: string;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
}

/** Everything needed to replay a round. */
export interface RecordedRound extends RoundHead {
  readonly input: JsonObject;
  /** `data` of the schedule; null: the round failed. */
  readonly output: JsonObject | null;
  readonly answers: JsonObject;
  readonly warnings: readonly string[];
  readonly log: string;
  /** Path below scheduler/v1 → text; null if the source is unknown. */
  readonly scheduler: Readonly<Record<string, string>> | null;
}

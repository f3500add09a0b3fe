import type { JsonObject } from '../../base/json.ts';
import type { RecordedRound } from '../recording/recorded-round.ts';
import { type InputResult, runInput } from '../round/run-input.ts';
import { diffSchedules, type Move } from '../schedule/diff.ts';
import type { SchedulerRequest, SchedulerRun } from '../scheduler/engine.ts';
import { hasAnswers, hasSchedule, inputToReplay } from './compare.ts';
import type { ReplayedRound, ReplaySettings } from './messages.ts';

type Run = (request: SchedulerRequest) => Promise<SchedulerRun>;

/** Runs rounds sequentially. Apart from time limits, results depend only on the settings and the rounds. */
export function replayer(settings: ReplaySettings, run: Run): (round: RecordedRound) => Promise<ReplayedRound> {
  let chained: { hash: string; data: JsonObject } | null = null;
  let lastMoves: string | null = null;
  return async (round) => {
    const recorded = { id: round.id, timestamp: round.timestamp, recordedHash: round.hash, recordedError: round.error };
    const sources = settings.sources ?? round.scheduler;
    const input = settings.chain && chained !== null ? withParent(inputToReplay(round), chained) : inputToReplay(round);
    if (sources === null) {
      const error = 'its scheduler was not recorded; name one with --scheduler';
      return { ...recorded, hash: null, error, differs: 'error', moves: [] };
    }
    const result = await runInput({ ...round, runner: { run }, sources, input });
    const { outcome } = result;
    if (outcome.ok) chained = outcome;
    const moves =
      outcome.ok && settings.diff && round.output !== null && !hasSchedule(round, outcome)
        ? diffSchedules(round.output, outcome.data)
        : [];
    const key = movesKey(moves);
    const known = key === lastMoves;
    lastMoves = key;
    return {
      ...recorded,
      hash: outcome.ok ? outcome.hash : null,
      error: outcome.ok ? null : outcome.error,
      differs: difference(round, result),
      moves: known ? null : moves,
    };
  };
}

/** Ignores reasons, because they quote metrics that change every round. */
export function movesKey(moves: readonly Move[]): string {
  return JSON.stringify(moves.map(({ why: _, ...move }) => move));
}

function difference(round: RecordedRound, { outcome, log }: InputResult): ReplayedRound['differs'] {
  // A bare input has no output to compare with.
  if (round.ok && round.output === null) return null;
  // A scheduler's progress before it hits a limit does not depend only on its input.
  const isLimited = round.limit !== undefined;
  if (!outcome.ok) return !round.ok && (outcome.error === round.error || isLimited) ? null : 'error';
  if (!round.ok) return isLimited ? null : 'error';
  if (!hasSchedule(round, outcome)) return 'schedule';
  if (!hasAnswers(round, outcome.answers)) return 'answers';
  if (JSON.stringify(outcome.warnings) !== JSON.stringify(round.warnings)) return 'warnings';
  return log === round.log ? null : 'log';
}

function withParent(input: JsonObject, { hash, data }: { hash: string; data: JsonObject }): JsonObject {
  const previous = input.previous;
  const isRecord = typeof previous === 'object' && previous !== null && !Array.isArray(previous);
  return {
    ...input,
    parents: [data],
    parents_meta: [
      { hash, timestamp: isRecord ? Number((previous as JsonObject).timestamp ?? 0) : 0, origin: '', holders: [] },
    ],
    previous: isRecord ? { ...(previous as JsonObject), hash } : null,
  };
}

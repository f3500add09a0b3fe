import type { RecordedRound } from '../recording/recorded-round.ts';
import type { RoundResult } from './round.ts';

/** The fields of a recording that describe the outcome of its round. */
export function recordedOutcome(
  outcome: RoundResult['outcome'],
): Pick<RecordedRound, 'ok' | 'hash' | 'error' | 'limit' | 'output' | 'answers' | 'warnings'> {
  if (!outcome.ok) return { ...outcome, hash: null, output: null, answers: {}, warnings: [] };
  const { hash, data, answers, warnings } = outcome;
  return { ok: true, hash, error: null, output: data, answers, warnings };
}

// Compares a recorded round with its replay. The conversion of a stored format alone is no difference.
import { canonicalJson } from '../../base/canonical-json.ts';
import type { JsonObject } from '../../base/json.ts';
import {
  comparableAnswers,
  comparableSchedule,
  inputOfFirstFormat,
  isOfFirstFormat,
} from '../../formats/apps-state.ts';
import type { RecordedRound } from '../recording/recorded-round.ts';

export function inputToReplay(round: RecordedRound): JsonObject {
  return isOfFirstFormat(round) ? inputOfFirstFormat(round.input) : round.input;
}

export function hasSchedule(
  round: RecordedRound,
  { hash, data }: { readonly hash: string; readonly data: JsonObject },
): boolean {
  if (hash === round.hash || !isOfFirstFormat(round)) return hash === round.hash;
  return canonicalJson(comparableSchedule(data)) === canonicalJson(comparableSchedule(round.output ?? {}));
}

export function hasAnswers(round: RecordedRound, answers: RecordedRound['answers']): boolean {
  const [recorded, replayed] = [round.answers, answers].map((each) =>
    JSON.stringify(isOfFirstFormat(round) ? comparableAnswers(each as JsonObject) : each),
  );
  return recorded === replayed;
}

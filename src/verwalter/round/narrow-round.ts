// Runs the included scheduler only on the part of its input that has changed.
import { canonicalJson, hashText } from '../../base/canonical-json.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import type { Narrowed } from '../policy.ts';
import { sharing } from '../schedule/patch.ts';
import { maxScheduleBytes } from '../schedule/schedule.ts';
import { type InputResult, type InputRun, runInput } from './run-input.ts';

/** Null: only a whole round can tell the result, or what is wrong. */
async function runPart(parts: InputRun, { input, widen }: Narrowed): Promise<InputResult | null> {
  const { outcome, ...run } = await runInput({ ...parts, input });
  const data = outcome.ok ? widen(outcome.data) : null;
  if (!outcome.ok || data === null) return null;
  const text = canonicalJson(data);
  if (Buffer.byteLength(text) > maxScheduleBytes) return null;
  return { ...run, input: parts.input, outcome: { ...outcome, data, hash: hashText(text) } };
}

/** Has the result of `runInput`. */
export async function runNarrowed(parts: InputRun, narrowed: Narrowed | null): Promise<InputResult> {
  const run = (narrowed && (await runPart(parts, narrowed))) ?? (await runInput(parts));
  const [parent] = parts.input.parents as readonly JsonObject[];
  if (!run.outcome.ok || !isObject(parent)) return run;
  return { ...run, outcome: { ...run.outcome, data: sharing(parent, run.outcome.data) } };
}

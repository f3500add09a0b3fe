// Runs the included scheduler only on the part of its input that has changed.

import { hashText } from '../../base/canonical-json.ts';
import type { JsonObject } from '../../base/json.ts';
import type { Narrowed } from '../policy.ts';
import { sharing } from '../schedule/patch.ts';
import { maxScheduleBytes } from '../schedule/schedule.ts';
import { scheduleText } from '../schedule/schedule-text.ts';
import { type InputResult, type InputRun, runInput } from './run-input.ts';

/** Null: only a whole round can tell the result, or what is wrong. */
async function runPart(parts: InputRun, parent: JsonObject, { input, widen }: Narrowed): Promise<InputResult | null> {
  const { outcome, ...run } = await runInput({ ...parts, input });
  const widened = outcome.ok ? widen(outcome.data) : null;
  if (!outcome.ok || widened === null) return null;
  const data = sharing(parent, widened);
  const text = Buffer.from(scheduleText(data).canonical);
  if (text.length > maxScheduleBytes) return null;
  return { ...run, input: parts.input, outcome: { ...outcome, data, hash: hashText(text) } };
}

/** Has the result of `runInput`. */
export async function runNarrowed(parts: InputRun, narrowed: Narrowed | null): Promise<InputResult> {
  const [parent = {}] = parts.input.parents as readonly JsonObject[];
  const part = narrowed && (await runPart(parts, parent, narrowed));
  if (part !== null) return part;
  const run = await runInput(parts);
  return run.outcome.ok ? { ...run, outcome: { ...run.outcome, data: sharing(parent, run.outcome.data) } } : run;
}

import * as v from 'valibot';
import { orNull } from '../../base/lenient.ts';
import { anyObject, table } from '../../base/schema.ts';

export const schedulerFilesSchema = table(v.string(), v.string('the scheduler is not a tree of texts'));

/** A saved answer of /v1/recordings/ID. A saved answer of /v1/scheduler_input is itself the input. */
export const savedRoundSchema = v.object({
  id: v.fallback(v.number(), 0),
  input: orNull(anyObject),
  output: orNull(anyObject),
  hash: orNull(v.string()),
  scheduler_hash: v.fallback(v.string(), ''),
});

export const savedInputSchema = v.object({
  now: v.number(),
  current_host: v.string(),
  epoch: v.fallback(v.number(), 0),
  reason: v.fallback(v.string(), ''),
});

import * as v from 'valibot';
import { table } from '../../../base/schema.ts';

/** Whole numbers beyond 2^53 and infinities are texts. */
const value = v.nullable(v.pipe(v.union([v.number(), v.string()]), v.transform(Number), v.number('is no number')));

/** What the bridge uses of a reply of /v1/metrics.json (docs/reference/cantal-export.md, "For scrapers"). */
export const scrapeSchema = v.object({
  host: v.string(),
  cluster: v.nullish(v.string(), 'no-cluster'),
  metrics: v.array(
    v.object({
      name: v.fallback(v.string(), ''),
      labels: table(v.string(), v.string('is no text')),
      timestamp: v.number(),
      value,
      samples: v.optional(v.array(v.tuple([v.number(), value]))),
    }),
  ),
});

/** The time of the scan, or the reason of a refusal. */
export const outcomeSchema = v.object({ timestamp: v.optional(v.number()), error: v.optional(v.string()) });

// What agents send each other for PromQL over the cluster.
import * as v from 'valibot';
import { type Parsed, table, whole } from '../../base/schema.ts';

const matchers = v.array(v.object({ label: v.string(), op: v.picklist(['=', '!=', '=~', '!~']), value: v.string() }));
const selectors = v.array(matchers);

export const questionSchema = v.variant('kind', [
  v.object({ kind: v.picklist(['series', 'labels', 'metadata']), selectors }),
  v.object({ kind: v.literal('values'), label: v.string(), selectors }),
  v.object({
    kind: v.literal('samples'),
    selects: v.array(v.object({ matchers, fromMs: v.number(), toMs: v.number() })),
    mostSamples: whole(),
  }),
]);

export type SentQuestion = Parsed<typeof questionSchema>;
export type SentMatchers = Parsed<typeof matchers>;

/** The series of one Select. Most of them share their times. */
export const packedSchema = v.object({
  times: v.array(v.string()),
  series: v.array(
    v.object({
      pairs: v.array(v.tuple([v.string(), v.string()])),
      times: whole(),
      values: v.string(),
      ends: v.array(v.number()),
      tiers: v.array(v.tuple([v.number(), v.number()])),
    }),
  ),
});

export type Packed = Parsed<typeof packedSchema>;

const metadata = v.array(v.object({ type: v.string(), help: v.string(), unit: v.string() }));

/** The items of each kind of list. */
export const itemSchemas = {
  series: v.array(table(v.string(), v.string())),
  labels: v.array(v.string()),
  values: v.array(v.string()),
  metadata: v.array(v.tuple([v.string(), metadata])),
} as const;

export type Metadata = Parsed<typeof metadata>;

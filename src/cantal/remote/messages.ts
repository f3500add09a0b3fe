// What agents send each other for queries over the cluster. The messages of their streams are FlatBuffers (message.ts).
import * as v from 'valibot';
import { describedAs, type Parsed, schemaOf, table, whole } from '../../base/schema.ts';
import { rulesSchema } from '../messages.ts';
import { type Dataset, isDataset } from '../query/dataset.ts';
import { type Group, maxBuckets, maxNumbers, type Part } from './fold.ts';

const minStepMs = 100;
const longestStepMs = 24 * 3_600_000;
const acrossRule = 'expected "Sum", "Avg", "Min", "Max", "Count" or ["Quantile", 0…1]';
const byRule = 'expected a label, or a list of at most eight';

const how = v.picklist(['Sum', 'Avg', 'Min', 'Max', 'Count'], acrossRule);
const quantile = v.pipe(v.number(acrossRule), v.minValue(0, acrossRule), v.maxValue(1, acrossRule));

const fold = v.strictObject({
  step: whole(minStepMs, longestStepMs),
  across: v.optional(
    v.union([how, v.strictTuple([v.literal('Quantile', acrossRule), quantile]), v.strictTuple([how])], acrossRule),
  ),
  by: v.optional(v.union([v.string(), v.pipe(v.array(v.string(byRule)), v.maxLength(8, byRule))], byRule)),
});

export const clusterQuerySchema = v.strictObject({
  rules: rulesSchema,
  fold,
  hosts: v.optional(v.pipe(v.unknown(), v.description('A condition, or {"LABEL": "VALUE"}'))),
  since: v.optional(
    v.pipe(
      table(v.string(), whole(Number.MIN_SAFE_INTEGER)),
      v.description('The first requested bucket of each rule. It counts only between agents'),
    ),
  ),
});

export type ClusterQueryBody = Parsed<typeof clusterQuerySchema>;

const finite = v.pipe(v.number(), v.finite());
const labels = table(v.string(), v.string());
const shortened = (max: number) =>
  describedAs(
    v.pipe(
      v.string(),
      v.transform((text) => text.slice(0, max)),
    ),
    v.string(),
  );
const times = { scan_time: v.optional(v.number()), current_time: v.optional(v.number()) };

/** Datasets can be large and are passed on, so only their kind is checked. */
export const peerValuesSchema = v.object({
  values: table(v.string(), describedAs(v.custom<Dataset>(isDataset, 'expected a dataset'), v.array(v.unknown()))),
  ...times,
});

const group = schemaOf<Group>()(
  v.object({
    key: labels,
    values: v.pipe(v.array(v.nullable(finite)), v.maxLength(maxBuckets)),
    counts: v.nullable(v.array(whole())),
  }),
);

const groups = v.pipe(
  v.array(group),
  v.check(
    (all) => all.reduce((sum, { values, counts }) => sum + values.length + (counts?.length ?? 0), 0) <= maxNumbers,
    `expected at most ${maxNumbers} numbers`,
  ),
);

export const partSchema = schemaOf<Part>()(
  v.variant('kind', [
    v.object({ kind: v.literal('series'), newest: whole(), groups }),
    v.object({ kind: v.literal('tips'), span: v.strictTuple([finite, finite]), groups }),
    v.object({ kind: v.literal('incompatible'), conflict: shortened(100) }),
  ]),
);

/** The asking agent keeps them for each host. */
const hostLabels = v.pipe(labels, v.maxEntries(64));

export const peerPartsSchema = v.union([
  v.object({
    parts: table(v.string(), partSchema),
    labels: hostLabels,
    /** Changes when the host's clock was set. */
    clock: v.optional(shortened(100)),
    ...times,
  }),
  v.object({ selected: v.literal(false), labels: hostLabels }),
  v.object({ refused: shortened(500), labels: hostLabels }),
]);

export type PeerParts = Parsed<typeof peerPartsSchema>;

/** The text of a filter is this as JSON. */
export const filterSchema = v.strictTuple([v.string(), v.unknown()]);

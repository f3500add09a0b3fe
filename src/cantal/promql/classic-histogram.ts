import type { Notes } from './notes.ts';
import { labelValue, nameLabel, remembered, type Tags, unnamed, without } from './tags.ts';
import { numberOf } from './text.ts';
import type { Vector } from './vector.ts';

/** A bucket counts all observations up to its upper bound. */
interface Bucket {
  readonly upper: number;
  count: number;
}

interface Histogram {
  readonly tags: Tags;
  readonly name: string;
  readonly buckets: readonly Bucket[];
}

/** Without the label of the bucket. */
const wholeOf = remembered((tags) => unnamed(without(tags, ['le'])));

/** Collects the series NAME_bucket{le="…"} of each histogram. */
export function histogramsOf(vector: Vector, notes: Notes, place: string): readonly Histogram[] {
  const all = new Map<string, { readonly tags: Tags; readonly name: string; readonly buckets: Bucket[] }>();
  for (const { tags, value } of vector) {
    const name = labelValue(tags, nameLabel);
    const le = labelValue(tags, 'le');
    const upper = numberOf(le);
    if (upper === null) {
      const about = name === '' ? '' : ` for metric name ${JSON.stringify(name)}`;
      notes.warn(`bucket label "le" is missing or has a malformed value of ${JSON.stringify(le)}${about}`, place);
      continue;
    }
    const whole = wholeOf(tags);
    const known = all.get(whole.id);
    if (known === undefined) all.set(whole.id, { tags: whole, name, buckets: [{ upper, count: value }] });
    else known.buckets.push({ upper, count: value });
  }
  return [...all.values()].map(({ tags, name, buckets }) => ({ tags, name, buckets: merged(buckets) }));
}

/** Sorted, with the counts of equal bounds added. */
function merged(buckets: readonly Bucket[]): readonly Bucket[] {
  const all: Bucket[] = [];
  for (const { upper, count } of buckets.toSorted((a, b) => (a.upper === b.upper ? 0 : a.upper - b.upper))) {
    const last = all.at(-1);
    if (last?.upper === upper) last.count += count;
    else all.push({ upper, count });
  }
  return all;
}

/** Relative differences below this come from rounding. */
const tolerance = 1e-12;

/** Scrapes and rates are not atomic, so a bucket may have less than the one before it. Returns whether one had. */
function makeMonotonic(buckets: readonly Bucket[]): boolean {
  let forced = false;
  let before = buckets[0]?.count ?? 0;
  for (const bucket of buckets.slice(1)) {
    const isEqual = Math.abs(bucket.count - before) <= tolerance * (Math.abs(bucket.count) + Math.abs(before));
    if (isEqual) bucket.count = before;
    else if (bucket.count < before) {
      forced = true;
      bucket.count = before;
    }
    before = bucket.count;
  }
  return forced;
}

/** The value below which the share `q` of the observations is, with the observations spread evenly in their bucket. */
export function bucketQuantile(q: number, { buckets, name }: Histogram, notes: Notes, place: string): number {
  if (Number.isNaN(q)) return Number.NaN;
  if (q < 0) return Number.NEGATIVE_INFINITY;
  if (q > 1) return Number.POSITIVE_INFINITY;
  const last = buckets.at(-1);
  if (last?.upper !== Number.POSITIVE_INFINITY) return Number.NaN;
  if (makeMonotonic(buckets)) {
    notes.inform(
      `input to histogram_quantile needed to be fixed for monotonicity (see https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile) for metric name ${JSON.stringify(name)}`,
      place,
    );
  }
  if (buckets.length < 2 || last.count === 0) return Number.NaN;
  const rank = q * last.count;
  const at = buckets.slice(0, -1).findIndex(({ count }) => count >= rank);
  if (at === -1) return buckets.at(-2)?.upper ?? Number.NaN;
  const { upper, count } = buckets[at] ?? last;
  if (at === 0 && upper <= 0) return upper;
  const { upper: lower, count: below } = buckets[at - 1] ?? { upper: 0, count: 0 };
  return lower + (upper - lower) * ((rank - below) / (count - below));
}

/** The share of observations between two values. */
export function bucketFraction(from: number, to: number, { buckets }: Histogram): number {
  const last = buckets.at(-1);
  if (last?.upper !== Number.POSITIVE_INFINITY) return Number.NaN;
  if (last.count === 0 || Number.isNaN(from) || Number.isNaN(to)) return Number.NaN;
  if (from >= to) return 0;
  return (rankOf(to, buckets) - rankOf(from, buckets)) / last.count;
}

/** The number of observations up to a value. */
function rankOf(value: number, buckets: readonly Bucket[]): number {
  let below = 0;
  let lower = (buckets[0]?.upper ?? 0) > 0 ? 0 : Number.NEGATIVE_INFINITY;
  for (const { upper, count } of buckets) {
    if (value <= lower) return below;
    if (value < upper) {
      // Nothing is known of the observations within a bucket without a bound, so they count only as a whole.
      if (upper === Number.POSITIVE_INFINITY) return below;
      if (lower === Number.NEGATIVE_INFINITY) return count;
      return below + (count - below) * ((value - lower) / (upper - lower));
    }
    below = count;
    lower = upper;
  }
  return below;
}

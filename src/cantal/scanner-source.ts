import { type Scanner, SeriesKind, type Snapshot } from '../native/scanner.ts';
import { type KeyTable, keyFollower } from './key-follower.ts';
import { type NumberKind, type Sample, small } from './query/sample.ts';
import type { SeriesSource } from './query/source.ts';

/** Indexed by SeriesKind. States have no history. */
const kindNames: readonly (NumberKind | undefined)[] = ['Counter', 'Integer', 'Float', undefined];

type Narrow = KeyTable & Pick<Scanner, 'snapshot' | 'scanTimes' | 'history' | 'floats' | 'states'>;

/**
 * Makes the scanner's data available to queries. Call `now()` for each query, and do not keep the result. `inSlices`:
 * see keyFollower().
 */
export function scannerSource(scanner: Narrow, inSlices = false): { now(): SeriesSource } {
  const { index, kinds, follow } = keyFollower(scanner, inSlices);
  let times: { readonly generation: number; readonly scanTimes: readonly number[] } | null = null;

  const scanTimes = (snapshot: Snapshot): readonly number[] => {
    if (times?.generation === snapshot.generation) return times.scanTimes;
    // A scan may have ended since the snapshot was taken: what it does not know must not be seen.
    const found = timesUpTo(scanner.scanTimes(), snapshot.timestamp);
    times = { generation: snapshot.generation, scanTimes: found };
    return found;
  };

  return {
    now() {
      follow();
      const snapshot = scanner.snapshot();
      const known = scanTimes(snapshot);
      const floats = floatsReader(scanner, known);
      return {
        index,
        scanTimes: known,
        movedMs: snapshot.movedMs,
        kind: (id) => kindNames[kinds[id] ?? SeriesKind.state],
        tip: (id) => (snapshot.fresh[id] === 1 ? tipOf(snapshot, id, kinds[id]) : null),
        history(id, samples) {
          const plain = floats(id, samples);
          return plain === null ? exact(scanner, id, known, samples) : boxed(plain);
        },
        floats,
        states: () => scanner.states(),
      };
    },
  };
}

/** Both lists are newest first. Array.from() and filter() would allocate many times the size of the result. */
function timesUpTo(times: Float64Array, newest: number): readonly number[] {
  const first = times.findIndex((time) => time <= newest);
  const found = new Array<number>(first < 0 ? 0 : times.length - first);
  for (let at = 0; at < found.length; at++) found[at] = times[first + at] ?? 0;
  return found;
}

function tipOf(snapshot: Snapshot, id: number, kind: number | undefined): Sample {
  switch (kind) {
    case SeriesKind.counter:
      return small(snapshot.unsigned[id] ?? 0n);
    case SeriesKind.integer:
      return small(snapshot.signed[id] ?? 0n);
    default: {
      const value = snapshot.float[id] ?? Number.NaN;
      return Number.isNaN(value) ? null : value;
    }
  }
}

/** Reads a series as plain numbers at the given times into a reused buffer. Returns null if they are not exact. */
function floatsReader(scanner: Narrow, scanTimes: readonly number[]): SeriesSource['floats'] {
  const newest = scanTimes[0] ?? 0;
  let all = new Float64Array(0);
  let view = all;
  return (id, samples) => {
    const wanted = Math.min(samples, scanTimes.length);
    if (wanted > all.length) all = new Float64Array(scanTimes.length);
    if (view.buffer !== all.buffer || view.length !== wanted) view = all.subarray(0, wanted);
    return scanner.floats(id, newest, view) ? view : null;
  };
}

function boxed(floats: Float64Array): Sample[] {
  const values: Sample[] = [];
  for (const value of floats) values.push(Number.isNaN(value) ? null : value);
  return values;
}

/** Reads the history at the given times, including numbers beyond 2^53. Both lists are newest first. */
function exact(scanner: Narrow, id: number, scanTimes: readonly number[], samples: number): Sample[] {
  // Up to two scans may have ended since the snapshot. More would take longer than any query.
  const history = scanner.history(id, samples + 2);
  const values: Sample[] = [];
  let at = 0;
  const wanted = Math.min(samples, scanTimes.length);
  if (history === null) return Array.from({ length: wanted }, () => null);
  const { timestamps, values: known, exact: bits, kind } = history;
  for (let index = 0; index < wanted; index++) {
    const time = scanTimes[index] ?? 0;
    while ((timestamps[at] ?? Number.NEGATIVE_INFINITY) > time) at += 1;
    const value = timestamps[at] === time ? (known[at] ?? Number.NaN) : Number.NaN;
    if (Number.isNaN(value)) values.push(null);
    else if (kind === SeriesKind.float || Number.isSafeInteger(value)) values.push(value);
    else values.push(exactOf(kind, bits[at] ?? 0n));
  }
  return values;
}

/** `exact` contains the bits, which are unsigned for counters. */
function exactOf(kind: number, bits: bigint): Sample {
  return small(kind === SeriesKind.counter ? BigInt.asUintN(64, bits) : bits);
}

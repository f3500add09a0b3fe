import { type Scanner, SeriesKind, type Snapshot, type StateValue } from '../native/scanner.ts';
import type { Archive } from './archive/reader.ts';
import { type KeyFollower, type KeyTable, keyFollower } from './key-follower.ts';
import type { LabelIndex } from './query/label-index.ts';
import { type NumberKind, type Sample, small } from './query/sample.ts';
import type { SeriesSource } from './query/source.ts';

/** Indexed by SeriesKind. States have no history. */
const kindNames: readonly (NumberKind | undefined)[] = ['Counter', 'Integer', 'Float', undefined];

type Narrow = KeyTable & Pick<Scanner, 'snapshot' | 'scanTimes' | 'history' | 'floats' | 'states'>;

/**
 * Makes the scanner's data available to queries. Call `now()` for each query, and do not keep the result. `inSlices`:
 * see keyFollower().
 */
export function scannerSource(scanner: Narrow, inSlices = false, archive?: Archive): { now(): SeriesSource } {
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
      return new ScannedMoment(scanner, index, kinds, snapshot, scanTimes(snapshot), archive);
    },
  };
}

/**
 * A class, because its methods run for each series. V8 drops the optimized code of closures when the last of them is
 * collected, and would compile it again for nearly every query.
 */
class ScannedMoment implements SeriesSource {
  readonly index: LabelIndex;
  readonly scanTimes: readonly number[];
  readonly movedMs: number;
  readonly archive: Archive | undefined;
  readonly #scanner: Narrow;
  readonly #kinds: KeyFollower['kinds'];
  readonly #snapshot: Snapshot;
  /** floats() reuses this memory. */
  #all = new Float64Array(0);
  #view = this.#all;

  constructor(
    scanner: Narrow,
    index: LabelIndex,
    kinds: KeyFollower['kinds'],
    snapshot: Snapshot,
    scanTimes: readonly number[],
    archive: Archive | undefined,
  ) {
    this.archive = archive;
    this.index = index;
    this.scanTimes = scanTimes;
    this.movedMs = snapshot.movedMs;
    this.#scanner = scanner;
    this.#kinds = kinds;
    this.#snapshot = snapshot;
  }

  kind(id: number): NumberKind | undefined {
    return kindNames[this.#kinds[id] ?? SeriesKind.state];
  }

  tip(id: number): Sample {
    return this.#snapshot.fresh[id] === 1 ? tipOf(this.#snapshot, id, this.#kinds[id]) : null;
  }

  history(id: number, samples: number): readonly Sample[] {
    const plain = this.floats(id, samples);
    return plain === null ? exact(this.#scanner, id, this.scanTimes, samples) : boxed(plain);
  }

  floats(id: number, samples: number): Float64Array | null {
    const wanted = Math.min(samples, this.scanTimes.length);
    if (wanted > this.#all.length) this.#all = new Float64Array(wanted);
    if (this.#view.length !== wanted) this.#view = this.#all.subarray(0, wanted);
    return this.#scanner.floats(id, this.scanTimes[0] ?? 0, this.#view) ? this.#view : null;
  }

  states(): readonly StateValue[] {
    return this.#scanner.states();
  }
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

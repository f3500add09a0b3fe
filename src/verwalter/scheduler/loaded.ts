// Loading the included scheduler takes four times as long as a round with a few apps. So a round starts from a copy of
// the memory that the VM had directly after the load. It has the same bytes as after a new load, and nothing of a round.
import type { ReadMarks } from './lua-to-json.ts';

type Files = Readonly<Record<string, string>>;

/** Everything on which a load can depend, unless it uses random numbers. */
export interface LoadInputs {
  readonly sources: Files;
  readonly library: Files;
  readonly isStrict: boolean;
}

export interface Loaded {
  readonly inputs: LoadInputs;
  /** Writes the copy into the memory of a new VM. */
  readonly restore: (memory: Buffer) => void;
  readonly marks: ReadMarks;
  /** What the load has printed. */
  readonly notes: readonly string[];
}

/** One for the rounds and one for the queries. Each takes a few MiB. */
const maxKept = 2;
/** The one that was used last is first. */
let kept: readonly Loaded[] = [];

function areSame(a: LoadInputs, b: LoadInputs): boolean {
  if (a.isStrict !== b.isStrict || a.library !== b.library) return false;
  const paths = Object.keys(a.sources);
  return paths.length === Object.keys(b.sources).length && paths.every((path) => a.sources[path] === b.sources[path]);
}

export function findLoaded(inputs: LoadInputs): Loaded | undefined {
  const found = kept.find((each) => areSame(each.inputs, inputs));
  if (found !== undefined) keepLoaded(found);
  return found;
}

export function keepLoaded(loaded: Loaded): void {
  kept = [loaded, ...kept.filter((each) => each !== loaded)].slice(0, maxKept);
}

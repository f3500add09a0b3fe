// Validates values that a converter has computed, with the schemas and messages of YAML files.
import { type Node, Pair, Scalar, YAMLMap, YAMLSeq } from 'yaml';
import { type LoadedConfig, nearest, type RefusedConfig } from './load.ts';
import { type ConfigProblem, type Position, sortProblems } from './problem.ts';
import { invalid, type Schema, startReading } from './schema.ts';
import { makeProblem } from './yaml-source.ts';

export interface SourcePlace extends Position {
  /** The key as the user wrote it, if it differs from the path of the value. */
  readonly key?: string;
}

/** Where the values come from. */
export interface SourceMap {
  /** The file of the places that name none. */
  readonly file: string;
  /** By the path of a value, such as `volumes./data` or `run[1]`. A missing path has the place of its nearest ancestor. */
  readonly places: ReadonlyMap<string, SourcePlace>;
}

/** `values` has the types of JSON. Null and undefined count as omitted. Never throws, and reports all problems at once. */
export function readValues<T>(values: unknown, map: SourceMap, schema: Schema<T>): LoadedConfig<T> | RefusedConfig {
  const { file, places } = map;
  const problemAt = (path: string, message: string): ConfigProblem => {
    const place = nearest(places, path);
    return makeProblem(file, place, place?.key ?? path, message);
  };
  const root = nodeOf(values);
  // The nodes have no positions. Each problem is located by its path instead.
  const positionOf = (): Position => ({ line: 0, column: 0 });
  const reading = startReading({ file, root, problems: [], damaged: false, positionOf, target: () => null });
  const value = schema.read(reading, root, '');
  const problems = sortProblems(reading.problems.map(({ key, message }) => problemAt(key, message)));
  if (value === invalid || problems.length > 0) return { kind: 'refused', file, unreadable: false, problems };
  return { kind: 'loaded', file, value, problemAt };
}

function nodeOf(value: unknown): Node | null {
  if (value === null || value === undefined) return null;
  if (Array.isArray(value)) return Object.assign(new YAMLSeq(), { items: value.map(nodeOf) });
  if (typeof value === 'object') {
    const entries = Object.entries(value).filter(([, each]) => each !== undefined);
    return Object.assign(new YAMLMap(), { items: entries.map(([key, each]) => new Pair(nodeOf(key), nodeOf(each))) });
  }
  // As a plain scalar, the string "null" or an empty one would count as omitted.
  return Object.assign(new Scalar(String(value)), { type: typeof value === 'string' ? 'QUOTE_DOUBLE' : 'PLAIN' });
}

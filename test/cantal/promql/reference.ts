import { instant, overRange } from '../../../src/cantal/promql/answer.ts';
import type { Matcher } from '../../../src/cantal/promql/ast.ts';
import { takeNotes } from '../../../src/cantal/promql/notes.ts';
import { parsePromql } from '../../../src/cantal/promql/parse.ts';
import type { Series, Storage } from '../../../src/cantal/promql/storage.ts';
import { labelValue, type Tags, tagsOf } from '../../../src/cantal/promql/tags.ts';
import { durationOf, numberOf, stringOf } from '../../../src/cantal/promql/text.ts';
import { Unanswerable } from '../../../src/cantal/promql/vector.ts';

// Runs test files of Prometheus (promql/promqltest): `load` gives series, `eval` a query and its expected result.

export interface Outcome {
  readonly place: string;
  readonly query: string;
  /** `refused`: not supported, and said so. `native`: needs native histograms. */
  readonly kind: 'passed' | 'wrong' | 'refused' | 'native';
  readonly why: string;
}

type Value = number | null;

class NativeHistogram extends Error {}

interface Loaded extends Series {
  readonly isNative: boolean;
}

export function runTestFile(name: string, text: string): readonly Outcome[] {
  const lines = text.split('\n');
  const outcomes: Outcome[] = [];
  let all = new Map<string, Loaded>();
  for (let at = 0; at < lines.length; at++) {
    const line = (lines[at] ?? '').trim();
    if (line === 'clear') all = new Map();
    const block: string[] = [];
    if (/^(load|eval)/.test(line)) {
      while (/\S/.test(lines[at + 1] ?? '') && !/^(load|eval|clear)/.test((lines[at + 1] ?? '').trim())) {
        const next = (lines[++at] ?? '').trim();
        if (!next.startsWith('#')) block.push(next);
      }
    }
    const load = /^load(_with_nhcb)? (\S+)/.exec(line);
    if (load !== null) {
      for (const each of block) {
        const series = seriesOf(each, durationOf(load[2] ?? '') ?? 0);
        all.set(series.tags.id, series);
        if (load[1] !== undefined && labelValue(series.tags, '__name__').endsWith('_bucket')) {
          const pairs = series.tags.pairs.filter(([label]) => label !== 'le');
          const tags = tagsOf(
            pairs.map(([label, value]) => [label, label === '__name__' ? value.slice(0, -7) : value]),
          );
          all.set(tags.id, { ...series, tags, isNative: true });
        }
      }
    }
    if (line.startsWith('eval')) outcomes.push(outcomeOf(`${name}:${at + 1}`, line, block, [...all.values()]));
  }
  return outcomes;
}

const command = /^eval(?:_(\w+))? (?:instant at (\S+)|range from (\S+) to (\S+) step (\S+)) (.*)$/;

function outcomeOf(place: string, line: string, block: readonly string[], all: readonly Loaded[]): Outcome {
  const [, flag = '', at, from, to, step, query = ''] = command.exec(line) ?? [];
  const done = (kind: Outcome['kind'], why = ''): Outcome => ({ place, query, kind, why });
  const expected = block.filter((each) => !each.startsWith('expect'));
  const expects = block.filter((each) => each.startsWith('expect'));
  if (expected.some((each) => each.includes('{{'))) return done('native');
  const mustFail = flag === 'fail' || expects.some((each) => /^expect fail/.test(each));
  const ms = (text: string | undefined): number => Math.round(durationOf(text ?? '') ?? 0);
  const [startMs, endMs, stepMs] = at === undefined ? [ms(from), ms(to), ms(step)] : [ms(at), ms(at), 0];
  const notes = takeNotes();
  const reading = { storage: storageOf(all), notes };
  try {
    const parsed = parsePromql(query, { startMs, endMs, stepMs });
    if (/histogram_(?:count|sum|avg|stddev|stdvar)\(/.test(query)) return done('native');
    if (parsed.kind === 'bad') {
      return mustFail ? done('passed') : done('refused', parsed.reason);
    }
    const data =
      at === undefined
        ? overRange(parsed.expr, reading, startMs, endMs, stepMs)
        : instant(parsed.expr, reading, startMs);
    if (mustFail) return done('wrong', 'should fail');
    const text = /^expect string (.*)$/.exec(expects.find((each) => each.startsWith('expect string')) ?? '')?.[1];
    if (text !== undefined) {
      const same = data.resultType === 'string' && data.result[1] === stringOf(text);
      return done(same ? 'passed' : 'wrong', JSON.stringify(data));
    }
    for (const [word, set] of [
      ['warn', notes.warnings],
      ['info', notes.infos],
    ] as const) {
      const wanted = expects.filter((each) => each.startsWith(`expect ${word}`)).concat(flag === word ? [''] : []);
      if (expects.some((each) => each.startsWith(`expect no_${word}`)) && set.size > 0)
        return done('wrong', `unexpected: ${[...set].join(', ')}`);
      if (wanted.length > 0 && set.size === 0) return done('wrong', `${word} is missing`);
      const message = wanted.map((each) => / msg: ?(.*)$/.exec(each)?.[1]).find((each) => each !== undefined);
      if (message !== undefined && !set.has(message)) return done('wrong', `${[...set].join(', ')} ≠ ${message}`);
    }
    const isOrdered = flag === 'ordered' || expects.some((each) => each.startsWith('expect ordered'));
    const why = difference(data, expected, isOrdered);
    return why === null ? done('passed') : done('wrong', why);
  } catch (error) {
    if (error instanceof NativeHistogram) return done('native');
    if (!(error instanceof Unanswerable)) throw error;
    const message = / msg: ?(.*)$/.exec(expects.find((each) => /^expect fail msg/.test(each)) ?? '')?.[1];
    if (mustFail && (message === undefined || error.message === message)) return done('passed');
    return done(mustFail ? 'wrong' : 'refused', error.message);
  }
}

function difference(data: ReturnType<typeof instant>, expected: readonly string[], isOrdered: boolean): string | null {
  if (data.resultType === 'scalar') {
    const wanted = numberOf(expected[0] ?? '') ?? Number.NaN;
    return isClose(numberOf(data.result[1]) ?? Number.NaN, wanted) ? null : `${data.result[1]} ≠ ${wanted}`;
  }
  if (data.resultType === 'string') return 'a text';
  const lines =
    data.resultType === 'matrix'
      ? data.result.map(({ metric, values }) => ({ metric, points: values }))
      : data.result.map(({ metric, value }) => ({ metric, points: [value] }));
  const found = lines.map(({ metric, points }) => ({
    id: tagsOf(Object.entries(metric)).id,
    values: points.map(([, value]) => numberOf(value) ?? 0),
  }));
  const wanted = expected.map((line) => {
    const { tags, values } = lineOf(line);
    return { id: tags.id, values: values.filter((value) => value !== null) };
  });
  if (found.length !== wanted.length) return `${JSON.stringify(found)} ≠ ${JSON.stringify(wanted)}`;
  for (const [index, { id, values }] of wanted.entries()) {
    const other = isOrdered ? found[index] : found.find((each) => each.id === id);
    const same =
      other?.id === id &&
      other.values.length === values.length &&
      values.every((value, at) => isClose(other.values[at] ?? 0, value));
    if (!same) return `${id}: ${JSON.stringify(other)} ≠ ${JSON.stringify(values)}`;
  }
  return null;
}

/** As the original's test runner compares. */
function isClose(a: number, b: number): boolean {
  if (Object.is(a, b) || a === b) return true;
  if (Number.isNaN(a) || Number.isNaN(b)) return false;
  const distance = Math.abs(a - b);
  if (a === 0 || b === 0) return distance < 1e-300;
  return distance / Math.min(Math.abs(a) + Math.abs(b), Number.MAX_VALUE) < 1e-6;
}

function storageOf(all: readonly Loaded[]): Storage {
  const passes = (tags: Tags, matcher: Matcher): boolean => {
    const value = labelValue(tags, matcher.label);
    if ('test' in matcher) return matcher.test(value) === (matcher.op === '=~');
    return (value === matcher.value) === (matcher.op === '=');
  };
  return {
    select(matchers) {
      const found = all.filter(({ tags }) => matchers.every((matcher) => passes(tags, matcher)));
      if (found.some(({ isNative }) => isNative)) throw new NativeHistogram();
      return found;
    },
  };
}

function seriesOf(line: string, stepMs: number): Loaded {
  const { tags, values, stale, isNative } = lineOf(line);
  const there = values.flatMap((value, index) => (value === null ? [] : [{ ms: index * stepMs, value }]));
  return {
    tags,
    isNative,
    times: Float64Array.from(there, ({ ms }) => ms),
    values: Float64Array.from(there, ({ value }) => value),
    ends: stale.length === 0 ? null : Float64Array.from(stale, (index) => index * stepMs),
  };
}

function lineOf(line: string) {
  const [, name = '', labels = ''] =
    /^([a-zA-Z_:][\w:]*)?\s*(\{(?!\{)(?:[^"}]|"(?:[^"\\]|\\.)*")*\})?/.exec(line) ?? [];
  const pairs = [
    ...labels.matchAll(/(?:([\w.:]+)|("(?:[^"\\]|\\.)*"))\s*(?:=\s*("(?:[^"\\]|\\.)*"|'[^']*'|`[^`]*`))?/g),
  ].map(([, label, quoted, value]): readonly [string, string] =>
    value === undefined
      ? ['__name__', stringOf(quoted ?? '""') ?? '']
      : [label ?? stringOf(quoted ?? '') ?? '', stringOf(value) ?? ''],
  );
  const rest = line.slice(
    /^(?:[a-zA-Z_:][\w:]*)?\s*(?:\{(?!\{)(?:[^"}]|"(?:[^"\\]|\\.)*")*\})?/.exec(line)?.[0].length ?? 0,
  );
  const values: Value[] = [];
  const stale: number[] = [];
  for (const word of rest.trim().split(/\s+/)) {
    const [, start = '', change, times] = /^(.*?)(?:(?<=[\d.nNf])([+-][\d.eE]+))?(?:x(\d+))?$/.exec(word) ?? [];
    if (start === 'stale') stale.push(values.length);
    const first = start === '_' || start === 'stale' ? null : (numberOf(start) ?? Number.NaN);
    // `_x3` is three values, `1x3` and `1+1x3` are four.
    const count = times === undefined ? 1 : Number(times) + (first === null ? 0 : 1);
    for (let n = 0; n < count; n++) values.push(first === null ? null : first + n * Number(change ?? 0));
  }
  const named = name === '' ? pairs : [...pairs, ['__name__', name] as const];
  return { tags: tagsOf(named), values, stale, isNative: rest.includes('{{') };
}

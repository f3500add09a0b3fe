import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { seriesOf } from '../../src/apps/usage/answer-series.ts';
import { fileAfter, filesIn, type Level, levels, surplusOf } from '../../src/cantal/archive/files.ts';
import { archiveIn } from '../../src/cantal/archive/reader.ts';
import { startRecorder } from '../../src/cantal/archive/recorder.ts';
import { decodeValues, encodeSegment, encodeValues } from '../../src/cantal/archive/segment.ts';
import { chooseSeries, keyOf, maxOfPrograms, type SeriesName } from '../../src/cantal/archive/series.ts';
import { instant, overRange } from '../../src/cantal/promql/answer.ts';
import { catalogs } from '../../src/cantal/promql/catalog.ts';
import { historyStorage } from '../../src/cantal/promql/history.ts';
import { takeNotes } from '../../src/cantal/promql/notes.ts';
import { parsePromql } from '../../src/cantal/promql/parse.ts';
import { evaluate } from '../../src/cantal/query/evaluate.ts';
import { checkRules } from '../../src/cantal/query/rule.ts';
import { scannerSource } from '../../src/cantal/scanner-source.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { memoryScanner } from './memory-scanner.ts';

const [minute, hour, day] = [60_000, 3_600_000, 86_400_000];
const midnight = Date.UTC(2026, 2, 1);

const names = {
  memory: { kind: 'Integer', labels: { app: 'shop', metric: 'app.memory' } },
  available: { kind: 'Integer', labels: { metric: 'memory.MemAvailable' } },
  requests: { kind: 'Counter', labels: { app: 'shop', metric: 'http.requests' } },
} as const;
const all: readonly SeriesName[] = Object.values(names);
type ValuesAt = (ms: number) => readonly (number | null)[];
/** Five requests a second. */
const steady: ValuesAt = (ms) => [100, 900, (5 * (ms - midnight + 40 * day)) / 1000];

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'archive-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** An agent that has just started. It is never stopped, as if it were killed. */
function agent(folder: string, maxBytes = 2 ** 30) {
  const scanner = memoryScanner();
  for (const { labels, kind } of all)
    scanner.series(labels, kind === 'Counter' ? SeriesKind.counter : SeriesKind.integer);
  const lines: string[] = [];
  const log = (line: string) => void lines.push(line);
  const source = scannerSource(scanner, false, archiveIn(folder, log));
  const recorder = startRecorder({ folder, maxBytes, moment: source.now, log });
  const reading = () => ({
    storage: historyStorage({ source: source.now(), catalog: catalogs()(source.now()), budget: { samples: 2e6 } }),
    notes: takeNotes(),
  });
  const exprOf = (text: string) => {
    const parsed = parsePromql(text);
    if (parsed.kind === 'bad') throw new Error(parsed.reason);
    return parsed.expr;
  };
  return {
    lines,
    recorder,
    async scan(fromMs: number, toMs: number, valuesAt = steady) {
      for (let ms = fromMs; ms <= toMs; ms += 10_000) {
        scanner.scan(ms, valuesAt(ms));
        await recorder.scanned(ms);
      }
    },
    /** Oldest first. */
    query(metric: string, ms: number, more: object = {}) {
      const series = { source: 'Fine', condition: ['Eq', 'metric', metric] };
      const rules = checkRules({ one: { series, extract: ['HistoryByTime', ms], ...more } });
      const answer = rules.kind === 'ok' ? evaluate(rules.value, source.now()) : rules;
      if (answer.kind !== 'values') throw new Error(answer.reason);
      const { timestamps = [], values = [] } = seriesOf(answer.values.one)[0]?.points ?? {};
      return { times: timestamps.toReversed(), values: values.toReversed() };
    },
    at(text: string, ms: number) {
      const data = instant(exprOf(text), reading(), ms);
      return data.resultType === 'vector' ? data.result.map(({ value }) => Number(value[1])) : [];
    },
    over(text: string, fromMs: number, toMs: number, stepMs: number) {
      const data = overRange(exprOf(text), reading(), fromMs, toMs, stepMs);
      return data.resultType === 'matrix' ? data.result.map(({ values }) => values.map(([, v]) => Number(v))) : [];
    },
  };
}

async function store(folder: string, level: Level, startMs: number, valuesAt = steady): Promise<string> {
  const { spanMs, stepMs } = levels[level];
  const times = Array.from({ length: spanMs / stepMs }, (_, row) => startMs + (row + 1) * stepMs);
  const columns = new Map(all.map((name, at) => [keyOf(name), times.map((ms) => valuesAt(ms)[at] ?? Number.NaN)]));
  const path = join(folder, fileAfter(level, startMs).name);
  writeFileSync(path, await encodeSegment({ stepMs, times, columns }));
  return path;
}

const derived = { functions: [['NonNegativeDerivative']] };

describe('the archive', () => {
  it('keeps every number exactly', async () => {
    const numbers = fc.array(fc.oneof(fc.double(), fc.maxSafeInteger(), fc.nat()), { minLength: 1 });
    await fc.assert(
      fc.property(numbers, (values) => {
        expect(decodeValues(encodeValues(values))).toEqual(values.map((value) => value + 0));
      }),
    );
  });

  it('keeps the peak of a single scan through hours and days, for an agent that starts much later', async () => {
    const folder = newFolder();
    const spike = midnight - 130_000;
    await agent(folder).scan(midnight - 5 * minute, midnight + 2 * minute, (ms) =>
      ms === spike ? [777, 3, null] : steady(ms),
    );
    expect(readdirSync(folder).sort()).toEqual([
      'day-20260228T0000Z.archive',
      'hour-20260228T2300Z.archive',
      'minute-20260301T0000Z.archive',
      'minute-20260301T0001Z.archive',
    ]);
    const later = agent(folder);
    await later.scan(midnight + 9 * day, midnight + 9 * day);
    for (const more of [{}, { step: 6 * hour }]) {
      expect(later.query('app.memory', 30 * day, more).values).toContain(777);
      expect(later.query('memory.MemAvailable', 30 * day, more).values).toContain(3);
    }
    expect(later.query('app.memory', 1, { extract: ['Tip'], at: spike + 20_000 }).values).toEqual([777]);
    expect(later.at('max_over_time(cantal_app_memory[30d])', midnight + 9 * day)).toEqual([777]);
    // The time in which the host was off has no values.
    expect(later.query('app.memory', 30 * day, { step: 6 * hour }).values).toEqual([777, 100, null, 100]);
    expect(later.at('cantal_app_memory', midnight + day)).toEqual([]);
    expect(later.lines).toEqual([]);
  });

  it('joins days, hours and scans without a seam', async () => {
    const folder = newFolder();
    for (let back = 30; back > 0; back--) await store(folder, 'day', midnight - back * day);
    for (let back = 30; back > 0; back--) await store(folder, 'hour', midnight - back * hour);
    const { scan, query, over } = agent(folder);
    const now = midnight + 3 * minute;
    await scan(midnight, now);
    const { times, values } = query('http.requests', 2 * day, derived);
    expect(new Set(values)).toEqual(new Set([5]));
    expect([...new Set(times.slice(1).map((ms, at) => ms - (times[at] ?? 0)))]).toEqual([10 * minute, minute, 10_000]);
    expect(query('http.requests', 29 * day, { ...derived, step: day }).values).toEqual(Array(29).fill(5));
    // Grafana chooses such short ranges, whatever the step of the data is.
    for (const [text, value] of [
      ['rate(cantal_http_requests_total[1m])', 5],
      ['increase(cantal_http_requests_total[1m])', 300],
      ['cantal_app_memory', 100],
      ['max_over_time({app="shop", __name__=~".*memory"}[15s])', 100],
    ] as const) {
      const [line = []] = over(text, now - 29 * day, now, 29 * minute);
      expect(line.map(Math.round), text).toEqual(Array(1441).fill(value));
    }
  });

  it('loses no growth of a counter that restarts within a step', async () => {
    const folder = newFolder();
    for (const back of [4, 3, 2, 1])
      await store(folder, 'hour', midnight - back * hour, (ms) => [0, 0, ((ms - 1) % (50 * minute)) + 1]);
    const { scan, query } = agent(folder);
    await scan(midnight + hour, midnight + hour);
    expect(query('http.requests', 5 * hour, { ...derived, step: hour, at: midnight }).values).toEqual([
      1000, 1000, 1000,
    ]);
  });

  it('takes a counter that falls a little for one at rest', async () => {
    const folder = newFolder();
    await store(folder, 'hour', midnight - hour, (ms) => [0, 0, ms > midnight - 30 * minute ? 999 : 1_000]);
    const { scan, query } = agent(folder);
    await scan(midnight + hour, midnight + hour);
    expect(query('http.requests', hour, { ...derived, step: 20 * minute, at: midnight }).values).toEqual([0, 0]);
  });

  it.each([
    ['cut', (bytes: Buffer) => bytes.subarray(0, -3)],
    ['empty', () => Buffer.alloc(0)],
    ['changed', (bytes: Buffer) => Buffer.from(bytes).fill(7, bytes.length - 12, bytes.length - 9)],
  ])('keeps a file that is %s, and loses only its time', async (_, damage) => {
    const folder = newFolder();
    const paths = await Promise.all([3, 2, 1].map((back) => store(folder, 'hour', midnight - back * hour)));
    const [read = '', merged = ''] = [await store(folder, 'day', midnight - 2 * day), paths[1]];
    await store(folder, 'day', midnight - 3 * day);
    const damaged = [read, merged].map((path) => damage(readFileSync(path)));
    for (const [at, path] of [read, merged].entries()) writeFileSync(path, damaged[at] ?? '');
    const { scan, query, lines } = agent(folder);
    await scan(midnight + 1, midnight + 1);
    const { values } = query('app.memory', 5 * day, { step: 10 * minute });
    expect(values.filter((value) => value === 100)).toHaveLength(144 + 6 + 6 + 1);
    const kept = readdirSync(folder).filter((name) => name.startsWith('damaged-'));
    expect(kept.sort().map((name) => readFileSync(join(folder, name)))).toEqual(damaged);
    expect(lines).toEqual(Array(2).fill(expect.stringMatching(/cannot be used: .*; it is kept as /)));
  });

  it('completes a merge that a kill has interrupted', async () => {
    const folder = newFolder();
    await store(folder, 'hour', midnight);
    await store(folder, 'minute', midnight + 59 * minute);
    writeFileSync(join(folder, 'day-20260228T0000Z.archive.new'), 'half');
    const { scan, query } = agent(folder);
    await scan(midnight + 2 * hour + 1, midnight + 2 * hour + 1);
    expect(readdirSync(folder)).toEqual(['hour-20260301T0000Z.archive']);
    expect(query('http.requests', day, derived).values.filter((rate) => rate === 5)).toHaveLength(59);
  });

  it('stays within its size, and says so once', async () => {
    const folder = newFolder();
    const paths = await Promise.all([4, 3, 2, 1].map((back) => store(folder, 'day', midnight - back * day)));
    const maxBytes = Math.round(2.9 * statSync(paths[0] ?? '').size);
    const { scan, lines, recorder } = agent(folder, maxBytes);
    await scan(midnight + 1, midnight + 2 * minute);
    expect(filesIn(folder).reduce((sum, { name }) => sum + statSync(join(folder, name)).size, 0)).toBeLessThan(
      maxBytes,
    );
    expect(recorder.status().since).toBeGreaterThan(midnight - 3 * day);
    expect(lines).toEqual([expect.stringContaining('Raise --archive-size')]);
  });

  it('counts files instead of trusting the clock, and gives up the fine step first', () => {
    const files = (level: Level, length: number) =>
      Array.from({ length }, (_, at) => ({
        ...fileAfter(level, midnight - (length - at) * levels[level].spanMs),
        bytes: 1,
      }));
    const [days, hours] = [files('day', 31), files('hour', 50)];
    expect(surplusOf([...days, ...hours], 100).files).toEqual([days[0], ...hours.slice(0, 2)]);
    expect(surplusOf([...days, ...hours], 30)).toEqual({ files: [days[0], ...hours], isShortened: false });
  });

  it('reports a folder that it cannot write once, and catches up afterwards', async () => {
    const folder = join(newFolder(), 'history');
    writeFileSync(folder, '');
    const { scan, lines, recorder } = agent(folder);
    await scan(midnight + 1, midnight + 3 * minute + 1);
    expect(lines).toEqual([expect.stringContaining('cannot be written')]);
    rmSync(folder);
    await scan(midnight + 4 * minute, midnight + 4 * minute);
    expect([filesIn(folder).length, recorder.status().problem]).toEqual([4, null]);
  });

  it('leaves out details, and the program with the most series', () => {
    const of = (labels: Record<string, string>): SeriesName => ({ kind: 'Float', labels });
    const flood = Array.from({ length: maxOfPrograms }, (_, id) =>
      of({ app: 'a', group: 'scraped.gauge', id: `${id}` }),
    );
    const wanted = [
      of({ metric: 'requests', pid: '7' }),
      of({ metric: 'cgroup.cpu.usage', cgroup: 'x' }),
      names.memory,
    ];
    const details = [of({ metric: 'rss', pid: '7' }), of({ metric: 'cpu.user', cpu: '0' })];
    const { kept, leftOut } = chooseSeries([...flood, ...details, ...wanted]);
    expect([kept.filter(({ labels }) => labels.app !== 'a'), leftOut]).toEqual([wanted, 1]);
  });
});

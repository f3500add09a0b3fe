// The archive after thirty days with a hundred apps. The files are real; their values are random.
import { mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RequestDetails } from '../src/apps/router/request-details.ts';
import { detailRules } from '../src/apps/usage/details.ts';
import { type Random, seeded } from '../src/base/random.ts';
import { fileAfter, filesIn, keptDays, type Level, levels } from '../src/cantal/archive/files.ts';
import { archiveIn } from '../src/cantal/archive/reader.ts';
import { encodeSegment } from '../src/cantal/archive/segment.ts';
import { chooseSeries, keyOf, type SeriesName } from '../src/cantal/archive/series.ts';
import { evaluate } from '../src/cantal/query/evaluate.ts';
import { checkRules } from '../src/cantal/query/rule.ts';
import { scannerSource } from '../src/cantal/scanner-source.ts';
import { createScanner } from '../src/native/scanner.ts';
import { type BenchRow, benchRow } from './row.ts';

const apps = 100;
const mebi = 2 ** 20;

/** A counter grows by `size` a minute, and a level moves by that much, each varied by half. */
export interface Simulated extends SeriesName {
  readonly size: number;
}

export async function measure(): Promise<readonly BenchRow[]> {
  return [...(await measureWith(10)), ...(await measureWith(apps))];
}

async function measureWith(busyApps: number): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'archive-'));
  try {
    const scanner = createScanner();
    scanner.scanOnce();
    const source = scannerSource(scanner, false, archiveIn(folder, console.error)).now();
    const ofHost = source.index.ids().flatMap((id): readonly Simulated[] => {
      const [kind, labels] = [source.kind(id), source.index.labels(id)];
      return kind && labels ? [{ kind, labels, size: source.tip(id) === 0 ? 0 : 10_000 }] : [];
    });
    const ofApps = Array.from({ length: apps }, (_, index) => appSeries(`app${index}`, index < busyApps));
    const all = [...chooseSeries(ofHost).kept, ...ofApps.flat()];
    await writeArchive(folder, all, Date.now());
    const bytes = filesIn(folder).reduce((sum, { name }) => sum + statSync(join(folder, name)).size, 0);

    const rules = checkRules(detailRules('app0', { seconds: keptDays * 86_400, points: 150 }));
    const startMs = performance.now();
    const answer = rules.kind === 'ok' ? evaluate(rules.value, source) : rules;
    if (answer.kind !== 'values') throw new Error(answer.reason);
    const [bench, which] = ['archive', `${apps} apps, ${busyApps} of them busy, ${all.length} series`];
    return [
      benchRow({ bench, figure: `disk for 30 days: ${which}`, unit: 'MiB', value: bytes / mebi }, { maxValue: 200 }),
      benchRow({ bench, figure: `30 days of one app: ${which}`, unit: 'ms', value: performance.now() - startMs }),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Two instances. A busy app answers ten requests a second on as many paths as are counted. */
export function appSeries(app: string, isBusy: boolean): readonly Simulated[] {
  const own = { app, process: 'web' };
  const series = (kind: SeriesName['kind'], metric: string, size: number, more: object): Simulated => {
    const labels = Object.entries({ ...more, metric }).sort(([a], [b]) => (a < b ? -1 : 1));
    return { kind, labels: Object.fromEntries(labels), size };
  };
  const load = Number(isBusy);
  const details = new RequestDetails();
  for (let request = 0; request < 600 * load; request++) {
    const status = request % 50 === 0 ? 500 : ([200, 200, 200, 200, 200, 302, 404][request % 7] ?? 200);
    details.add(0, `GET /${'abcdefghijklmnopqrstuvw'[request % 23]}`, status, 1.01 ** request);
  }
  const [memory, cpu] = [4_096 + load * 4 * mebi, 1_000 + load * 3e6];
  return [
    ...details
      .metrics(own)
      .map(({ name, group, labels, value }) => series('Counter', name, value, { ...labels, group })),
    ...Object.entries({ requests: 600, errors: 12, time: 40_000 }).map(([name, size]) =>
      series('Counter', `http.${name}`, load * size, { ...own, group: 'http' }),
    ),
    series('Counter', 'app.cpu', 2 * cpu, { ...own, group: 'app' }),
    ...Object.entries({ '': memory, '.largest': memory, '.limit': 0 }).map(([name, size]) =>
      series('Integer', `app.memory${name}`, size, { ...own, group: 'app' }),
    ),
    ...['0', '1'].flatMap((index) => {
      const cgroup = { cgroup: `system.lithos.app@${app}:web-r1-${index}.0`, runtime: 'lithos' };
      const counters = {
        'cpu.usage': cpu,
        'cpu.throttled_time': 0,
        'io.rbytes': load * 1e5,
        'io.wbytes': load * 1e5,
        'memory.events.oom_kill': 0,
      };
      return [
        ...Object.entries(counters).map(([name, size]) => series('Counter', `cgroup.${name}`, size, cgroup)),
        ...Object.entries({ 'memory.working_set': memory, 'memory.max': 0, 'pids.current': load * 2 }).map(
          ([name, size]) => series('Integer', `cgroup.${name}`, size, cgroup),
        ),
        series('Integer', 'processes.rss', memory, cgroup),
        ...['user', 'system'].map((name) => series('Counter', `processes.${name}_time`, cpu / 20_000, cgroup)),
        ...['ok', 'ms'].map((name) =>
          series('Integer', `check.${name}`, name === 'ms' ? 3 : 0, { ...own, group: 'check', index }),
        ),
        ...['rx', 'tx'].flatMap((way) =>
          Object.entries({ bytes: 1e4 + load * 3e6, packets: 200 + load * 3e3, errs: 0, drop: 0 }).map(([name, size]) =>
            series('Counter', `net.interface.${way}.${name}`, size, { interface: `${app}-${index}` }),
          ),
        ),
      ];
    }),
  ];
}

/** Writes as many days and hours as an agent keeps at that time. */
export async function writeArchive(folder: string, all: readonly Simulated[], nowMs: number): Promise<void> {
  const random = seeded(1);
  for (const [level, count] of [
    ['day', keptDays],
    ['hour', 48],
  ] as const) {
    const { spanMs } = levels[level];
    for (let back = count; back > 0; back--) {
      const { name, startMs } = fileAfter(level, nowMs - back * spanMs);
      writeFileSync(join(folder, name), await encodeSegment(segmentOf(all, level, startMs, nowMs, random)));
    }
  }
}

function segmentOf(all: readonly Simulated[], level: Level, startMs: number, nowMs: number, random: Random) {
  const { spanMs, stepMs } = levels[level];
  const times = Array.from({ length: spanMs / stepMs }, (_, row) => startMs + (row + 1) * stepMs);
  const valueAt = ({ kind, size }: Simulated, ms: number): number => {
    const minutes = (ms - nowMs - (random() * stepMs) / 2) / 60_000 + 32 * 1_440;
    return Math.round(kind === 'Counter' ? size * minutes : size * (20 + random()));
  };
  return { stepMs, times, columns: new Map(all.map((each) => [keyOf(each), times.map((ms) => valueAt(each, ms))])) };
}

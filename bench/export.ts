import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { RE2JS } from 're2js';
import { compileRegex, remembering } from '../src/cantal/query/regex.ts';
import { type MetricTip, startCantal } from '../src/cantal/shell.ts';
import { type ExportRequest, exportMetrics, openScanner, shareScanner } from '../src/native/export.ts';
import { createScanner } from '../src/native/scanner.ts';
import { exposition } from '../test/support/exposition.ts';
import { type BenchRow, benchRow, median } from './row.ts';

const rounds = 9;
const sizes = [10_000, 20_000, 100_000];
const maxPerProgram = 10_000;
/** Selects a fifth of the series. */
const pattern = '^requests\\.\\d*[05]$';

/** Compares answers with all series written by the addon with those written by JavaScript on the event loop. */
export async function measure(): Promise<readonly BenchRow[]> {
  const rows: BenchRow[] = [];
  for (const size of sizes) {
    const folder = mkdtempSync(join(tmpdir(), 'bench-export-'));
    try {
      rows.push(...(await ofSeries(folder, size)));
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return rows;
}

async function ofSeries(folder: string, size: number): Promise<readonly BenchRow[]> {
  for (let first = 0; first < size; first += maxPerProgram)
    program(folder, first, Math.min(maxPerProgram, size - first));
  const scanner = createScanner({
    procRoot: join(folder, 'proc'),
    sysRoot: join(folder, 'sys'),
    processMetrics: false,
    maxSeries: 2 * size,
  });
  scanner.scanOnce();
  // The other scanner object runs the scans; this one only reads.
  const cantal = startCantal({ scanner: openScanner(shareScanner(scanner)), intervalMs: 2000, version: 'bench' });
  const all = { pattern: '', mostSeries: 2 * size, mostSamples: 0, since: null };
  const json = { ...all, what: 'json', head: '{', timestamp: true, states: false } as const;
  const plainJson = (passes: (name: string) => boolean): string => {
    const { timestamp } = scanner.snapshot();
    return JSON.stringify({ timestamp, metrics: cantal.metrics(passes).map(plainRow), left_out: 0 });
  };
  const compiled = compileRegex(pattern);
  if (compiled.kind === 'bad') throw new Error(compiled.reason);
  const re2 = RE2JS.compile(pattern);
  const byRe2 = remembering((name) => re2.test(name));
  const answers: readonly (readonly [string, ExportRequest, () => string])[] = [
    ['/v1/metrics.json', json, () => plainJson(() => true)],
    ['/v1/metrics.json?pattern', { ...json, pattern: compiled.program }, () => plainJson(byRe2)],
    [
      '/metrics',
      { what: 'exposition', pattern: '', openMetrics: false, processes: true },
      () => exposition([...cantal.metrics(() => true), anomalous], 'text'),
    ],
  ];
  const rows: BenchRow[] = [];
  for (const [path, request, plainly] of answers) {
    if (plainly() !== (await exportMetrics(scanner, request)).bytes.toString()) throw new Error(`${path} differs`);
    const own: Cost[] = [];
    const peer: Cost[] = [];
    for (let round = 0; round < rounds; round++) {
      // Runs a scan, so that no cached answer is reused.
      scanner.scanOnce();
      own.push(await costOf(() => exportMetrics(scanner, request)));
      peer.push(await costOf(plainly));
    }
    const row = (figure: string, of: (cost: Cost) => number) =>
      benchRow(
        {
          bench: 'export',
          unit: 'ms',
          figure: `${path} of ${size} series, ${figure}`,
          value: median(own.map(of)),
          peer: 'by JavaScript',
          peerValue: median(peer.map(of)),
        },
        { maxRatio: 0.5 },
      );
    rows.push(
      row('processor time', ({ cpu }) => cpu),
      row('event loop', ({ busy }) => busy),
    );
  }
  await cantal.stop();
  return rows;
}

interface Cost {
  /** Processor time of all threads, which other load affects less than the elapsed time. */
  readonly cpu: number;
  /** Time during which the event loop was blocked. */
  readonly busy: number;
}

async function costOf(work: () => unknown): Promise<Cost> {
  await turn();
  const cpu = process.cpuUsage();
  const loop = performance.eventLoopUtilization();
  await work();
  await turn();
  const { user, system } = process.cpuUsage(cpu);
  return { cpu: (user + system) / 1000, busy: performance.eventLoopUtilization(loop).active };
}

const anomalous: MetricTip = { labels: { metric: 'anomalous_series' }, value: ['Integer', 0], timestamp: 0 };

function plainRow({ labels, value: [kind, value], timestamp }: MetricTip) {
  return {
    name: labels.metric ?? labels.state ?? '',
    labels,
    kind,
    value,
    timestamp,
  };
}

/** A process that exists only as files. */
function program(folder: string, first: number, counters: number): void {
  const pid = 100 + first / maxPerProgram;
  const own = join(folder, 'proc', String(pid));
  const root = join(folder, `root${pid}`);
  for (const each of [own, root, join(folder, 'sys')]) mkdirSync(each, { recursive: true });
  writeFileSync(join(own, 'stat'), readFileSync('/proc/self/stat', 'utf8').replace(/^\d+/, String(pid)));
  writeFileSync(join(own, 'status'), readFileSync('/proc/self/status'));
  writeFileSync(join(own, 'cmdline'), `program${pid}\0`);
  writeFileSync(join(own, 'environ'), 'CANTAL_PATH=/app\0');
  symlinkSync(root, join(own, 'root'));
  const line = (_: unknown, n: number) =>
    `counter 8: {"metric":"requests.${(first + n) % 500}","group":"web","path":"/p${n}"}\n`;
  writeFileSync(join(root, 'app.meta'), Array.from({ length: counters }, line).join(''));
  const values = Buffer.alloc(8 * counters);
  for (let n = 0; n < counters; n++) values.writeBigUInt64LE(BigInt((first + n) * 977), 8 * n);
  writeFileSync(join(root, 'app.values'), values);
}

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { inFormat } from '../../../src/cantal/other-formats.ts';
import { ofProcess } from '../../../src/cantal/process-metrics.ts';
import { compileRegex } from '../../../src/cantal/query/regex.ts';
import { cantalRoutes } from '../../../src/cantal/routes.ts';
import { type MetricTip, scanTips, startCantal } from '../../../src/cantal/shell.ts';
import { written } from '../../../src/http/answers/format.ts';
import type { HttpReply, HttpRequest } from '../../../src/http/route.ts';
import { type ExportRequest, exportMetrics, openScanner, shareScanner } from '../../../src/native/export.ts';
import { createScanner, type Scanner } from '../../../src/native/scanner.ts';
import { exposition } from '../../support/exposition.ts';

const folder = mkdtempSync(join(tmpdir(), 'exporter-'));
const cleanups: (() => unknown)[] = [() => rmSync(folder, { recursive: true })];
let scanner: Scanner;
let tips: readonly MetricTip[];

/** Names that conflict, that JavaScript orders differently, or that no format accepts unchanged. */
const word = fc.oneof(
  fc.constantFrom('a', 'A', 'a.', 'a_total', 'memory.x', 'disk.a.time', 'cpu.x', 'HTTPServer.SReclaimable', 'Sec_x'),
  fc.constantFrom('0', '7', '07', '4294967294', '4294967295', 'le', 'original', 'state', 'pid', '__proto__', 'İK'),
  fc.string({ unit: 'grapheme', maxLength: 8 }),
  fc.string({ unit: 'binary', maxLength: 4 }),
);
const doubles = fc.oneof(fc.double(), fc.constantFrom(-0, 1e21, 1e-7, 5e-324, 123456789012345680000, 1.5e300));

beforeAll(async () => {
  const labels = fc.tuple(fc.dictionary(word, word, { maxKeys: 5 }), fc.option(word));
  const kinds = fc.constantFrom('counter 8', 'level 8 signed', 'level 8 float', 'state 24');
  const lines: string[] = [];
  const values: Buffer[] = [];
  for (const [[own, metric], kind, float, whole] of await fc.sample(
    fc.tuple(labels, kinds, doubles, fc.bigInt(0n, 2n ** 64n - 1n)),
    {
      numRuns: 4000,
      seed: 11,
    },
  )) {
    const all = { ...own, ...(metric === null ? {} : { metric }) };
    lines.push(`${kind}: ${JSON.stringify(all)}`);
    const bytes = Buffer.alloc(kind === 'state 24' ? 24 : 8);
    if (kind === 'level 8 float') bytes.writeDoubleLE(float);
    else bytes.writeBigUInt64LE(whole >> BigInt(Number(whole % 60n)));
    if (kind === 'state 24') bytes.write('a "b" \\ \u0001é', 8);
    values.push(bytes);
  }
  for (let long = 0; long < 200; long++) {
    lines.push(`counter 8: {"metric":"${long}${'x'.repeat(1500)}"}`);
    values.push(Buffer.alloc(8));
  }
  writeFileSync(join(folder, 'app.values'), Buffer.concat(values));
  writeFileSync(join(folder, 'app.meta'), `${lines.join('\n')}\n`);
  const app = spawn('/bin/sleep', ['1000'], { env: { CANTAL_PATH: join(folder, 'app') }, stdio: 'ignore' });
  cleanups.push(() => app.kill('SIGKILL'));
  await once(app, 'spawn');
  scanner = createScanner();
  for (let scan = 0; scan < 5; scan++) scanner.scanOnce();
  tips = scanTips(scanner);
  expect(tips.length).toBeGreaterThan(3000);
  expect(scanner.messages()).toEqual([]);
});
afterAll(() => {
  for (const clean of cleanups.reverse()) clean();
});

type JsonReply = Extract<HttpReply, { readonly json: unknown }>;

const exported = async (request: ExportRequest): Promise<string> => {
  const { bytes, complete } = await exportMetrics(scanner, request);
  expect(complete).toBe(true);
  return bytes.toString();
};

const programOf = (pattern: string) => {
  const regex = compileRegex(pattern);
  if (regex.kind === 'bad') throw new Error(regex.reason);
  return regex;
};

/** The value after a round trip through JSON, which has no -0. */
const plain = (value: unknown) => JSON.parse(JSON.stringify(value));

const row = ({ labels, value: [kind, value], timestamp }: MetricTip) => ({
  name: labels.metric ?? labels.state ?? '',
  labels,
  kind,
  value,
  timestamp,
});

/** Compares line by line, so that a failure shows the line. */
const sameLines = (found: string, wanted: string, between: string | RegExp) =>
  expect(found.split(between)).toEqual(wanted.split(between));

describe('the addon writes the same text as JavaScript', () => {
  const json = {
    what: 'json' as const,
    head: '{"host":"a",',
    timestamp: true,
    states: true,
    mostSeries: 1e6,
    since: null,
    mostSamples: 1e6,
  };

  it('as JSON, to the byte', async () => {
    const { timestamp } = scanner.snapshot();
    const wanted = JSON.stringify({ host: 'a', timestamp, metrics: tips.map(row), left_out: 0 });
    sameLines(await exported({ ...json, pattern: '' }), wanted, '{"name":');
  });

  it('as JSON with a bound', async () => {
    const some = JSON.parse(await exported({ ...json, states: false, mostSeries: 7, pattern: '' }));
    const numbers = tips.filter(({ value }) => value[0] !== 'State');
    expect(some).toMatchObject({ metrics: plain(numbers.slice(0, 7).map(row)), left_out: numbers.length - 7 });
  });

  it.each([true, false])('for Prometheus, as OpenMetrics: %s', async (openMetrics) => {
    const anomalous: MetricTip = {
      labels: { metric: 'anomalous_series' },
      value: ['Integer', scanner.anomalies().length],
      timestamp: 0,
    };
    const format = openMetrics ? 'openmetrics' : 'text';
    sameLines(
      await exported({ what: 'exposition', openMetrics, processes: true, pattern: '' }),
      exposition([...tips, anomalous], format),
      '\n',
    );
    const few = tips.filter(({ labels }) => !ofProcess(labels));
    expect(few.length).toBeLessThan(tips.length);
    sameLines(
      await exported({ what: 'exposition', openMetrics, processes: false, pattern: '' }),
      exposition([...few, anomalous], format),
      '\n',
    );
  });

  it.each(['^a', 'a$', '\\bS|İ', '[^a-z]{2,3}', '^(cpu|memory)\\.[A-Z]?', '^.$', 'a.', '^[\\W\\d]+$', '\\B.\\B'])(
    'of the names that pass %s',
    async (pattern) => {
      const { program, test } = programOf(pattern);
      const wanted = tips.map(row).filter(({ name }) => test(name));
      expect(wanted.length).toBeGreaterThan(0);
      expect(JSON.parse(await exported({ ...json, pattern: program })).metrics).toEqual(plain(wanted));
    },
  );

  it('with the samples after a time', async () => {
    const { timestamps } = scanner.history(0, 10) ?? { timestamps: new Float64Array() };
    expect(timestamps.length).toBe(5);
    const since = timestamps[3] ?? 0;
    const { metrics, left_out } = JSON.parse(await exported({ ...json, since, pattern: '' }));
    expect(left_out).toBe(0);
    const numbers = tips.filter(({ value }) => value[0] !== 'State').map(row);
    const newest = metrics.filter(({ timestamp }: MetricTip) => timestamp === timestamps[0]);
    expect(newest.map(({ samples: _, ...rest }: { samples: unknown }) => rest)).toEqual(plain(numbers));
    for (const { samples, value, timestamp } of metrics) {
      expect(samples.at(-1)).toEqual([timestamp, value]);
      expect(samples.length).toBeLessThanOrEqual(3);
    }
    expect(
      metrics.find(({ name }: { name: string }) => name === 'uptime').samples.map(([time]: [number]) => time),
    ).toEqual([...timestamps].slice(0, 3).reverse());
    const few = JSON.parse(await exported({ ...json, since, mostSamples: 10, pattern: '' }));
    expect(few.metrics.length + few.left_out).toBe(metrics.length);
    expect(few.metrics.length).toBeLessThan(11);
  });

  it.each(['/all_processes', '/all_metrics', '/v1/metrics'])('%s, as it is for other formats', async (path) => {
    // This scanner object only reads; the test runs the scans.
    const cantal = startCantal({ scanner: openScanner(shareScanner(scanner)), intervalMs: 2000, version: 'test' });
    const route = cantalRoutes(cantal, null).find((each) => each.path === path);
    const request = { query: new URLSearchParams(), remoteAddress: '' };
    const ask = async (more: object) => (await route?.handle({ ...request, ...more } as HttpRequest)) as JsonReply;
    const plainly = JSON.stringify((await ask({})).json);
    const { bytes } = await ask({ wanted: { format: 'json', bySuffix: false } });
    sameLines(String(bytes), plainly, /(?<=[}\]]),/);
    await cantal.stop();
  });

  it.each(['pretty', 'gron', 'cbor'] as const)('in the format %s, in slices', async (format) => {
    for (const maxSeries of [0, 1, 30, 1e6]) {
      const { bytes } = await exportMetrics(scanner, { ...json, mostSeries: maxSeries, pattern: '' });
      const wanted = written({ status: 200, json: JSON.parse(String(bytes)) }, format);
      expect((await inFormat(bytes, format)).equals(Buffer.from(wanted))).toBe(true);
    }
  });

  it('gives up on a pattern that would take seconds', async () => {
    const { program } = programOf('(a?b?.?){200}[^\\s\\S]');
    const { complete, steps } = await exportMetrics(scanner, { ...json, pattern: program });
    expect({ complete, steps: steps > 100_000_000 }).toEqual({ complete: false, steps: true });
  });

  it('refuses invalid programs', async () => {
    const bad = [
      [],
      [0],
      [1],
      [1, 1, 1, 0],
      [1, 4, 4, 1],
      [2, 2, 0, 9, 0, 0, 0],
      [-1, 0, 0, 0],
      [1, 3, 0, 0],
      [1, 9, 0, 0],
    ];
    for (const numbers of bad) {
      const pattern = Int32Array.from(numbers);
      await expect(exportMetrics(scanner, { ...json, pattern }), String(numbers)).rejects.toThrow('expected a request');
    }
  });
});

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { maxBytes, requestText } from '../../../src/apps/host/scrape/request.ts';
import { Scraper, type ScrapeTarget } from '../../../src/apps/host/scrape/scraper.ts';
import { maxSeriesOfInstance, SeriesSet } from '../../../src/apps/host/scrape/series-set.ts';
import { labelsOf, parseSamples, type Sample } from '../../../src/apps/host/scrape/text-format.ts';
import { evaluator } from '../../../src/cantal/alerts/evaluate.ts';
import { scannerSource } from '../../../src/cantal/scanner-source.ts';
import { createScanner } from '../../../src/native/scanner.ts';
import { freePort } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

const patience = { timeout: 30_000, interval: 20 };
const own = { app: 'shop', process: 'web', index: '0' };

function samplesOf(text: string): readonly Sample[] {
  const samples = parseSamples(text);
  return 'badLine' in samples ? expect.fail(`line ${samples.badLine}`) : samples;
}

function targetAt(port: number, app = 'shop', release = 1): ScrapeTarget {
  return {
    labels: { ...own, app },
    release,
    at: { address: '127.0.0.1', port, path: '/metrics', domain: 'shop.test' },
  };
}

async function exporter(answer: RequestListener): Promise<number> {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

/** Reports to a real scanner, and answers PromQL as for an alert rule. */
function scraping(targets: readonly ScrapeTarget[], timeoutMs = 30_000) {
  const scraper = new Scraper({ everyMs: 50, timeoutMs, maxSeriesOfHost: 20_000 });
  scraper.watch(targets);
  onTestFinished(() => scraper.watch([]));
  const scanner = createScanner({ processMetrics: false });
  const [source, evaluate] = [scannerSource(scanner), evaluator()];
  const ask = (expression: string) => {
    scanner.report(scraper.metrics());
    scanner.scanOnce();
    const result = evaluate(expression, source.now());
    return result.kind === 'matches' ? result.matches : expect.fail(result.reason);
  };
  const problem = () => scraper.metrics().find(({ name }) => name === 'scrape.problem')?.labels?.reason;
  return { scraper, ask, problem };
}

it('an app that forces HTTPS gives its metrics', async () => {
  const port = await exporter(({ headers }, answer) =>
    headers['x-forwarded-proto'] === 'https' ? answer.end('jobs 1\n') : answer.writeHead(301).end(),
  );
  expect(await requestText({ address: '127.0.0.1', port, path: '/', domain: 'shop.test' }, 30_000)).toBe('jobs 1\n');
});

describe("Prometheus' text format", () => {
  it('has escapes, special values, time stamps, blanks and types', () => {
    const samples = samplesOf(String.raw`# HELP files A "help" text {
# TYPE sent counter
sent{path="C:\\DIR\\n",error="no \"file\"\n}",} 1.5e3 1395066363000

  level { a = "" }	-Inf
# TYPE wait summary
wait{quantile="0.5"} NaN
wait_count 3
# TYPE open_count gauge
open_count +.5
jobs_total 7 # {trace_id="a"} 1.0
# EOF
`);
    expect(samples.map(({ name, isCounter, value }) => [name, isCounter, value])).toEqual([
      ['sent', true, 1500],
      ['level', false, -Infinity],
      ['wait', false, Number.NaN],
      ['wait_count', true, 3],
      ['open_count', false, 0.5],
      ['jobs_total', true, 7],
    ]);
    expect(samples.slice(0, 1).flatMap(labelsOf)).toEqual([
      ['path', 'C:\\DIR\\n'],
      ['error', 'no "file"\n}'],
    ]);
  });

  it.each(['<html>', 'a', 'a1', 'a one', 'a{b="c} 1', 'a{b=c} 1', 'a{b="c" d="e"} 1', 'a{', 'a 1 2 3', '{"a": 1}'])(
    'has no line %s',
    (line) => expect(parseSamples(`good 1\n${line}\n`)).toEqual({ badLine: 2 }),
  );
});

describe('the series of an instance', () => {
  it('are limited over an hour, and a metric with endless labels displaces no other', () => {
    const set = new SeriesSet(own);
    const take = (round: number, nowMs: number) => {
      const flood = Array.from({ length: 1_500 }, (_, id) => `seen{user="${round}-${id}"} 1\n`).join('');
      const { metrics, dropped } = set.take(samplesOf(`${flood}queue ${round}\nnew_${round} 1`), nowMs, Infinity);
      return [metrics.filter(({ name }) => name !== 'scraped.seen').map(({ value }) => value), dropped];
    };
    expect([take(1, 0), take(2, 5_000), take(3, 10_000)]).toEqual([
      [[1, 1], 0],
      [[2, 1], 1_003],
      [[3], 1_501],
    ]);
    expect(set.size).toBe(maxSeriesOfInstance);
    expect(take(4, 3_606_000)).toEqual([[4, 1], 0]);
  });
});

describe('the scraper', () => {
  it('gives PromQL the names of the app, apart from those of the agent', async () => {
    const text = `# TYPE wait histogram
wait_bucket{le="1"} 10
wait_bucket{le="2"} 30
wait_bucket{le="+Inf"} 40
queueLength{app="other",metric="x",__name__="y"} 7.5
cantal_fs_hung 1
uptime 1
`;
    const { ask } = scraping([targetAt(await exporter((_, response) => response.end(text)))]);
    const labels = { ...own, exported_app: 'other', exported_metric: 'x', exported___name__: 'y' };
    await expect
      .poll(() => ask('queueLength'), patience)
      .toEqual([{ labels: { __name__: 'queueLength', ...labels }, value: 7.5 }]);
    expect(ask('histogram_quantile(0.5, wait_bucket)')).toEqual([{ labels: own, value: 1.5 }]);
    expect(ask('cantal_fs_hung{app="shop"} or cantal_uptime{app="shop"}')).toEqual([]);
    expect(ask('exported_cantal_fs_hung and on (app) cantal_scrape_up == 1')).toHaveLength(1);
  });

  it.each<readonly [string, RequestListener]>([
    ['answers 404', (_, response) => response.writeHead(404).end()],
    ['answers 302', (_, response) => response.writeHead(302, { location: '/login' }).end()],
    ["is not in Prometheus' text format (line 2)", (_, response) => response.end('a 1\n<p>')],
    ['answers with more than 2.0 MiB', (_, response) => response.write('a'.repeat(maxBytes + 1))],
    ['fails with ECONNRESET', (_, response) => response.write('a 1\n', () => response.destroy())],
  ])('reports an exporter that %s, reads the others, and notices the repair', async (reason, broken) => {
    let answer = broken;
    const good: RequestListener = (_, response) => response.end('queue 3\n');
    const port = await exporter((request, response) => answer(request, response));
    const { ask, problem } = scraping([targetAt(port), targetAt(await exporter(good), 'blog')]);
    await expect.poll(problem, patience).toBe(`GET /metrics on port ${port} ${reason}`);
    await expect.poll(() => ask('queue').map(({ labels }) => labels.app), patience).toEqual(['blog']);
    answer = good;
    await expect.poll(() => ask('queue'), patience).toHaveLength(2);
    expect(problem()).toBeUndefined();
  });

  it('gives up on an answer that never ends', async () => {
    const { problem } = scraping([targetAt(await exporter((_, response) => response.write('a 1\n')))], 100);
    await expect.poll(problem, patience).toMatch(/does not answer within 0.1 s$/);
  });

  it('continues a series with the new instance once that is ready', async () => {
    const ports = await Promise.all([1, 2].map((value) => exporter((_, response) => response.end(`release ${value}`))));
    const [old, next] = [targetAt(ports[0] ?? 0), targetAt(ports[1] ?? 0, 'shop', 2)];
    const { scraper, ask } = scraping([{ ...next, at: null }, old]);
    const labels = { __name__: 'release', ...own };
    await expect.poll(() => ask('release'), patience).toEqual([{ labels, value: 1 }]);
    scraper.watch([next, old]);
    await expect.poll(() => ask('release'), patience).toEqual([{ labels, value: 2 }]);
  });

  it('does not take a wait for the processor as the cost of an answer', async () => {
    let [answers, isDue] = [0, false];
    const port = await exporter((_, response) => {
      isDue = ++answers === 1;
      response.end('a 1\n');
    });
    scraping([
      {
        ...targetAt(port),
        get labels() {
          if (isDue) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
          isDue = false;
          return own;
        },
      },
    ]);
    await expect.poll(() => answers, patience).toBeGreaterThan(1);
  });

  const program = 'prometheus-node-exporter';
  const isInstalled = spawnSync(program, ['--version']).error === undefined;
  it.skipIf(skipped(isInstalled, 'a real exporter', `${program} is missing`))('reads node_exporter', async () => {
    const port = await freePort();
    const collectors = ['--collector.disable-defaults', '--collector.meminfo', '--collector.cpu'];
    const child = spawn(program, [`--web.listen-address=127.0.0.1:${port}`, ...collectors], { stdio: 'ignore' });
    onTestFinished(() => void child.kill());
    const { ask, problem } = scraping([targetAt(port)]);
    const sameMemory = 'node_memory_MemTotal_bytes == on () cantal_memory_mem_total_bytes';
    const found = () => ({
      exitCode: child.exitCode,
      problem: problem(),
      values: ask('{__name__=~".*(MemTotal|mem_total)_bytes"}'),
    });
    await until(() => ask(sameMemory).length === 1, {
      what: 'the same total memory',
      limitMs: patience.timeout,
      tell: found,
    });
    expect([problem(), ask('count(go_gc_duration_seconds{quantile="0.5"})').length]).toEqual([undefined, 1]);
  });
});

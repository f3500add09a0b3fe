import { spawn } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { exportRoutes } from '../src/cantal/export-routes.ts';
import { promqlRoutes } from '../src/cantal/promql/routes.ts';
import { cantalRoutes } from '../src/cantal/routes.ts';
import { startCantal } from '../src/cantal/shell.ts';
import { type HttpServer, startHttp } from '../src/http/server.ts';
import { openScanner, shareScanner } from '../src/native/export.ts';
import { createScanner } from '../src/native/scanner.ts';
import { type Monitor, startNodeExporter, startPrometheus } from './monitors.ts';
import { itself, Peers } from './peers.ts';
import { need } from './programs.ts';
import { type BenchRow, benchRow, median } from './row.ts';

/** An hour at the default interval of 2 s. */
const scans = 1800;
const asked = { programs: 20, countersEach: 50 };
const scraped = { programs: 20, countersEach: 500 };
const repeats = 15;
const scrapes = 40;
const exporterPort = 29_101;
const prometheusPort = 29_102;
const noLimit = { refusal: () => null, charge: () => {} };

/**
 * Queries of pages and of Grafana over HTTP, sent to a real scanner with a recorded hour. The scans ran at intervals of
 * a millisecond, so their time stamps are closer than usual. Also measures the cost of a scrape of 10 000 metrics for
 * the agent and for node_exporter, which reads its values during the scrape.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  need('curl');
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  try {
    return [...(await queries(join(folder, 'asked'))), ...(await scrapeRows(join(folder, 'scraped')))];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function queries(folder: string): Promise<readonly BenchRow[]> {
  const { server, stop } = await serve(folder, asked, scans);
  try {
    const series = asked.programs * asked.countersEach;
    const body = (...functions: readonly unknown[]) =>
      JSON.stringify({
        rules: {
          r: { series: { source: 'Fine', condition: ['Has', 'node'] }, extract: ['HistoryByNum', scans], functions },
        },
      });
    const post = (text: string) => async () => {
      const reply = await fetch(`${server.url}/query`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: text,
      });
      return reply.text();
    };
    /** The elapsed time of an answer, and its processor time, which would be the same on an idle machine. */
    const rows = async (name: string, ask: () => Promise<string>, shows: RegExp, maxValue?: number) => {
      const first = await ask();
      if (!shows.test(first)) throw new Error(`${name}: ${first.slice(0, 200)}`);
      const times: number[] = [];
      const used: number[] = [];
      for (let round = 0; round < repeats; round++) {
        const begin = performance.now();
        const before = process.cpuUsage();
        await ask();
        const { user, system } = process.cpuUsage(before);
        times.push(performance.now() - begin);
        used.push((user + system) / 1000);
      }
      const figure = `${name}, ${series} series of ${scans} scans`;
      const aim = maxValue === undefined ? undefined : { maxValue };
      return [
        benchRow({ bench: 'query', figure, value: median(times), unit: 'ms' }, aim),
        benchRow({ bench: 'query', figure: `${figure}, CPU`, value: median(used), unit: 'ms' }, aim),
      ];
    };
    const plain = post(body(['Sum', 'Ignore']));
    return [
      ...(await rows('Rate, SumBy', post(body(['Rate'], ['SumBy', 'node', 'Ignore'])), /"MultiTip"/, 50)),
      ...(await rows(
        'NonNegativeDerivative, SumBy',
        post(body(['NonNegativeDerivative'], ['SumBy', 'node', 'Ignore'])),
        /"MultiSeries"/,
        50,
      )),
      ...(await rows('Sum', plain, /"SingleSeries"/, 50)),
      ...(await promqlRows(server.url, folder)),
    ];
  } finally {
    await stop();
  }
}

function counterAt(scan: number, counter: number): number {
  return scan * (counter + 1) + ((scan * 7 + counter) % 13);
}

/** The same values, at exact intervals of 2 s and within one block, which is the best case for Prometheus. */
function writeSamples(file: string, endS: number): void {
  for (let index = 0; index < asked.programs; index++) {
    for (let n = 0; n < asked.countersEach; n++) {
      const name = `requests_total{node="n${index % 10}",path="/p${n}",pid="${index}"}`;
      const line = (scan: number): string => `${name} ${counterAt(scan, n)} ${endS - 2 * (scans - 1 - scan)}\n`;
      appendFileSync(file, Array.from({ length: scans }, (_, scan) => line(scan)).join(''));
    }
  }
  appendFileSync(file, '# EOF\n');
}

async function promql(url: string, query: string): Promise<readonly number[]> {
  const text = await (await fetch(`${url}query=${encodeURIComponent(query)}`)).text();
  const { data } = JSON.parse(text) as { data?: { result: { value: [number, string] }[] } };
  if (!data?.result.length) throw new Error(`${query}: ${text.slice(0, 200)}`);
  return data.result.map(({ value }) => Number(value[1]));
}

interface Cost {
  readonly elapsed: number;
  readonly CPU: number;
}

/** Mean cost of a query in ms. */
async function rateCost(url: string, cpuUs: () => number): Promise<Cost> {
  const [beginMs, beginUs] = [performance.now(), cpuUs()];
  // No series has the label `round`. It prevents shared answers.
  for (let round = 0; round < repeats; round++)
    await promql(url, `sum by (node) (rate({node!="",round!="${performance.now()}"}[1h]))`);
  return { elapsed: (performance.now() - beginMs) / repeats, CPU: (cpuUs() - beginUs) / 1000 / repeats };
}

/** Our processor time includes that of the client. */
async function promqlRows(server: string, folder: string): Promise<readonly BenchRow[]> {
  const name = 'Prometheus';
  const endS = Math.floor(Date.now() / 7_200_000) * 7200 - 2;
  const urls = {
    own: `${server}/api/v1/query?`,
    peer: `http://127.0.0.1:${prometheusPort}/api/v1/query?time=${endS}&`,
  };
  const peers = new Peers<Cost>();
  const own: Cost[] = [];
  const monitor = await peers.attempt(name, () => {
    writeSamples(join(folder, 'samples'), endS);
    return startPrometheus(prometheusPort, folder, join(folder, 'samples'));
  });
  try {
    await peers.attempt(name, async () => {
      const total = 'sum(sum_over_time({node!=""}[1h]))';
      const [[ours], [theirs]] = [await promql(urls.own, total), await promql(urls.peer, total)];
      if (ours !== theirs) throw new Error(`the sum of its samples is ${theirs}, but ours is ${ours}`);
    });
    for (let turn = 0; turn < 3; turn++) {
      own.push(await rateCost(urls.own, () => process.cpuUsage().user + process.cpuUsage().system));
      if (monitor !== undefined) await peers.measure(name, () => rateCost(urls.peer, monitor.cpuUs));
    }
  } finally {
    await monitor?.stop();
  }
  return (['elapsed', 'CPU'] as const).map((part) => {
    const figure = `PromQL sum by (node) (rate(x[1h])), ${asked.programs * asked.countersEach} series of ${scans} scans, ${part}`;
    const value = median(own.map((cost) => cost[part]));
    return peers.row({ bench: 'query', figure, value, unit: 'ms' }, name, (cost) => cost[part], { maxRatio: 0.5 });
  });
}

async function scrapeRows(folder: string): Promise<readonly BenchRow[]> {
  const { server, stop } = await serve(folder, scraped, 20);
  try {
    const metrics = scraped.programs * scraped.countersEach;
    const own = async (path: string) => {
      // Equal queries share an answer until the next scan, so each query uses another part of the name that all series
      // have.
      const url = (n: number) => `${server.url}${path}?pattern=${'requests'.slice(0, n % 9)}`;
      await fetchAll(url, 5);
      const before = process.cpuUsage();
      const bytes = await fetchAll(url, scrapes);
      const used = process.cpuUsage(before);
      if (bytes < metrics * 20 * scrapes) throw new Error(`${path}: only ${bytes} bytes`);
      return (used.user + used.system) / scrapes / metrics;
    };
    const peers = new Peers();
    const exporter = 'node_exporter';
    let exported = 0;
    await peers.measure(exporter, async () => {
      const monitor = await startNodeExporter(exporterPort);
      try {
        exported = await monitor.metrics();
        return (await scrapeUs(monitor)) / exported;
      } finally {
        await monitor.stop();
      }
    });
    const row = async (path: string): Promise<BenchRow> => {
      const figure = `CPU of a scrape of ${path}, per metric of ${metrics}`;
      const label = exported === 0 ? exporter : `${exporter}, per metric of ${exported}`;
      return peers.row(
        { bench: 'query', figure, value: await own(path), unit: 'µs' },
        exporter,
        itself,
        { maxRatio: 0.5 },
        label,
      );
    };
    return [await row('/metrics'), await row('/v1/metrics.json')];
  } finally {
    await stop();
  }
}

/** Processor time of a scrape. */
async function scrapeUs(exporter: Monitor): Promise<number> {
  await fetchAll(() => exporter.url, 5);
  const before = exporter.cpuUs();
  await fetchAll(() => exporter.url, scrapes);
  return (exporter.cpuUs() - before) / scrapes;
}

/**
 * Requests the answers one after another in another process, so that the cost of reading does not count. Returns the
 * size of the answers.
 */
async function fetchAll(url: (n: number) => string, times: number): Promise<number> {
  const curl = spawn('curl', ['-s', ...Array.from({ length: times }, (_, n) => url(n))], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  // wc counts the bytes, so that this process does not have to.
  const count = spawn('wc', ['-c'], { stdio: [curl.stdout, 'pipe', 'ignore'] });
  let text = '';
  for await (const chunk of count.stdout ?? []) text += String(chunk);
  return Number(text);
}

interface Served {
  readonly server: HttpServer;
  stop(): Promise<void>;
}

/** A scanner with a simulated /proc that contains only programs. Their counters increase between the scans. */
async function serve(folder: string, size: { programs: number; countersEach: number }, seen: number): Promise<Served> {
  const programs = Array.from({ length: size.programs }, (_, index) => program(folder, index, size.countersEach));
  const scanner = createScanner({
    procRoot: join(folder, 'proc'),
    sysRoot: join(folder, 'sys'),
    processMetrics: false,
  });
  const cantal = startCantal({
    // The other scanner object runs the scans as fast as possible; this one only reads.
    scanner: openScanner(shareScanner(scanner)),
    intervalMs: 2000,
    version: 'bench',
  });
  for (let scan = 0; scan < seen; scan++) {
    for (const grow of programs) grow(scan);
    scanner.scanOnce();
    await sleep(1);
  }
  const routes = [
    ...cantalRoutes(cantal, null, null, noLimit),
    ...exportRoutes(cantal, { hostname: 'bench', cluster: null }, noLimit),
    ...promqlRoutes(cantal, noLimit),
  ];
  const server = await startHttp({ host: '127.0.0.1', port: 0, routes });
  return {
    server,
    async stop() {
      await server.stop();
      await cantal.stop();
    },
  };
}

/** A process that exists only as files. Returns a function that increases its counters. */
function program(folder: string, index: number, counters: number): (scan: number) => void {
  const own = join(folder, 'proc', String(100 + index));
  const root = join(folder, `root${index}`);
  for (const each of [own, root, join(folder, 'sys')]) mkdirSync(each, { recursive: true });
  writeFileSync(join(own, 'stat'), readFileSync('/proc/self/stat', 'utf8').replace(/^\d+/, String(100 + index)));
  writeFileSync(join(own, 'status'), readFileSync('/proc/self/status'));
  writeFileSync(join(own, 'cmdline'), `program${index}\0`);
  writeFileSync(join(own, 'environ'), 'CANTAL_PATH=/app\0');
  symlinkSync(root, join(own, 'root'));
  const lines = Array.from(
    { length: counters },
    (_, n) => `counter 8: {"metric":"requests","node":"n${index % 10}","path":"/p${n}"}\n`,
  );
  writeFileSync(join(root, 'app.meta'), lines.join(''));
  const bytes = Buffer.alloc(8 * counters);
  const values = openSync(join(root, 'app.values'), 'w');
  return (scan) => {
    for (let n = 0; n < counters; n++) bytes.writeBigUInt64LE(BigInt(counterAt(scan, n)), n * 8);
    writeSync(values, bytes, 0, bytes.length, 0);
  };
}

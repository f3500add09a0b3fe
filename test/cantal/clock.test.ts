import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { startCantal } from '../../src/cantal/shell.ts';
import { partEncoder } from '../../src/cantal/sinks/push/part.ts';
import type { Protocol } from '../../src/cantal/sinks/push/protocol.ts';
import { startPusher } from '../../src/cantal/sinks/push/pusher.ts';
import { createScanner, SeriesKind } from '../../src/native/scanner.ts';
import { until } from '../support/until.ts';
import { memoryScanner } from './memory-scanner.ts';
import { testNodes } from './remote/nodes.ts';

/** Components that remember a time must still work after the clock was set by an hour. */
const hour = 3_600_000;
const start = 1_700_000_000_000;
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  vi.restoreAllMocks();
  for (const clean of cleanups.splice(0).reverse()) await clean();
});

function machine() {
  const scanner = memoryScanner();
  const jobs = scanner.series({ metric: 'jobs' }, SeriesKind.integer);
  const cantal = startCantal({ scanner, intervalMs: 2000, version: '1' });
  cleanups.push(() => cantal.stop());
  let time = start;
  let count = 0;
  return {
    cantal,
    scan() {
      time += 2000;
      count += 1;
      scanner.scan(time, { [jobs]: count });
    },
    setClock(ms: number) {
      scanner.setClock(ms);
      time += ms;
    },
  };
}

describe.each([
  ['back', -hour],
  ['forward', hour],
])('a clock that was set %s', (_, ms) => {
  it('lets clients of continuous queries start again', () => {
    const { cantal, scan, setClock } = machine();
    const rule = { series: { source: 'Fine', condition: ['Eq', 'metric', 'jobs'] }, extract: ['HistoryByNum', 10] };
    const following = cantal.follow({ r: rule });
    if (following.kind !== 'followed') throw new Error('it is refused');
    scan();
    scan();
    expect(following.next()).toMatchObject({ after: null });
    scan();
    expect(following.next()).toMatchObject({ after: start + 4000, appends: ['r'] });
    setClock(ms);
    scan();
    const times = [8000, 6000, 4000, 2000].map((after) => start + ms + after);
    expect(following.next()).toMatchObject({
      after: null,
      timestamp: times[0],
      values: { r: ['SingleSeries', { metric: 'jobs' }, ['Integer', [4, 3, 2, 1]], times] },
    });
  });

  it('lets a receiver get each sample once', async () => {
    const { cantal, scan, setClock } = machine();
    const got: number[] = [];
    const server = createServer((request, reply) => {
      let body = '';
      request.on('data', (text) => {
        body += text;
      });
      request.on('end', () => {
        got.push(...(JSON.parse(body) as number[]));
        reply.end();
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    cleanups.push(() => server.close());
    scan();
    const protocol: Protocol = {
      headers: {},
      encode: (series) =>
        Buffer.from(JSON.stringify(series.flatMap(({ samples }) => samples.map(([, value]) => Number(value))))),
      retries: () => true,
    };
    const pusher = startPusher({
      url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`,
      tokenFile: null,
      protocol,
      source: () => cantal.moment(),
      part: (batch) => partEncoder(protocol, { passes: () => true, processes: true })(cantal.moment(), batch),
      longestLagMs: 60_000,
      userAgent: 'test',
    });
    cleanups.push(() => pusher.stop(0));
    const sent = async (count: number) => {
      pusher.poke();
      await until(() => got.length >= count && pusher.status().queued === 0, { what: `${count} samples` });
    };
    scan();
    await sent(1);
    scan();
    setClock(ms);
    scan();
    expect(pusher.status().queued).toBe(2);
    await sent(3);
    scan();
    await sent(4);
    expect(got).toEqual([2, 3, 4, 5]);
    expect(pusher.status()).toMatchObject({ queued: 0, dropped: 0 });
  });

  it('leaves sums over hosts whole', async () => {
    const running = await testNodes(2);
    cleanups.push(() => running.stop());
    const [asking, other] = running.nodes;
    if (asking === undefined || other === undefined) throw new Error('no nodes');
    const now = Math.floor(Date.now() / 10_000) * 10_000 - 100_000;
    const scans = (node: typeof other, from: number, to: number, off: number) => {
      for (let n = from; n < to; n++) node.scanner.scan(now + off + n * 2000, { 0: 1, 1: n });
    };
    const sums = async () => {
      const rule = {
        series: { source: 'Fine', condition: ['Eq', 'metric', 'load'] },
        extract: ['HistoryByTime', 60_000],
      };
      const { json } = await asking.post('/v1/query_cluster', { rules: { r: rule }, fold: { step: 10_000 } });
      expect(json.missing).toEqual([]);
      return json.hosts_per_bucket.r;
    };
    scans(asking, 0, 30, 0);
    // Its clock is wrong at first and is corrected later.
    scans(other, 0, 25, -ms);
    await sums();
    other.scanner.setClock(ms);
    scans(other, 25, 30, 0);
    expect(await sums()).toEqual([2, 2, 2, 2, 2, 2]);
    expect(await sums()).toEqual([2, 2, 2, 2, 2, 2]);
  });

  it('does not make an agent unhealthy', async () => {
    const cantal = startCantal({ scanner: createScanner({ intervalMs: 3_600_000 }), intervalMs: 60_000, version: '1' });
    cleanups.push(() => cantal.stop());
    await until(() => cantal.healthy(), { what: 'the first scan' });
    const now = Date.now();
    vi.spyOn(Date, 'now').mockReturnValue(now + ms);
    expect(cantal.healthy()).toBe(true);
  });
});

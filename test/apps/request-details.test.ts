import { describe, expect, it } from 'vitest';
import { ResourceMetrics } from '../../src/apps/host/resource-metrics.ts';
import type { DetailedUsageView } from '../../src/apps/model/usage.ts';
import { maxPaths, pathPattern } from '../../src/apps/router/path-counts.ts';
import { countLines, RequestCounts } from '../../src/apps/router/request-counts.ts';
import type { Period } from '../../src/apps/usage/period.ts';
import { measureUsage } from '../../src/apps/usage/usage.ts';
import { startCantal } from '../../src/cantal/shell.ts';
import { detailLines } from '../../src/cli/apps/top-details.ts';
import { type OwnMetric, SeriesKind } from '../../src/native/scanner.ts';
import { memoryScanner } from '../cantal/memory-scanner.ts';

type Request = readonly [target: string, status: number, ms: number];
const own = { app: 'shop', process: 'web' };

function log(counts: RequestCounts, second: number, requests: readonly Request[]): void {
  const lines = requests.map(
    ([target, status, ms]) =>
      `${second}.000 web ${status} ${(ms / 1000).toFixed(3)} ::1 shop.test "${target} HTTP/1.1" 2 id "curl"\n`,
  );
  countLines(lines.join(''), new Map([['web', counts]]));
}

function times<T>(count: number, make: (index: number) => T): readonly T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** A host that has scanned every 2 s for two minutes. Like the agent, it reports its own metrics for the next scan. */
function host(
  requestsAt: (second: number) => readonly Request[],
  instancesAt: (second: number) => Record<string, number> = () => ({}),
) {
  const scanner = memoryScanner();
  const cantal = startCantal({ scanner, intervalMs: 2_000, version: '1' });
  const [counts, resources, ids] = [new RequestCounts(), new ResourceMetrics(), new Map<string, number>()];
  let reported: readonly OwnMetric[] = [];
  for (let second = 0; second <= 120; second += 2) {
    const instances = Object.entries(instancesAt(second));
    const measured = instances.flatMap(([name, bytes]) =>
      Object.entries({ 'memory.working_set': bytes, 'memory.max': 1_000, 'cpu.usage': 250_000 * second }).map(
        ([metric, value]): OwnMetric => ({
          name: `cgroup.${metric}`,
          labels: { cgroup: `lithos.app@shop:${name}.0` },
          kind: 'integer',
          value,
        }),
      ),
    );
    const values = [...reported, ...measured].map(({ group = '', name, labels, kind, value }) => {
      const all = { ...labels, group, metric: name };
      const id = ids.get(JSON.stringify(all)) ?? scanner.series(all, SeriesKind[kind]);
      ids.set(JSON.stringify(all), id);
      return [id, value];
    });
    scanner.scan(1_000 * (second + 3_600), Object.fromEntries(values));
    log(counts, second, requestsAt(second));
    const locals = instances.map(([name]) => ({ name, app: { name: 'shop' }, instance: { process: 'web' } }));
    reported = [...counts.details.metrics(own), ...resources.metrics(locals, cantal.moment())];
  }
  return cantal;
}

async function measure(hosts: readonly ReturnType<typeof host>[], period: Period): Promise<DetailedUsageView> {
  const queryByHost = async (rules: Readonly<Record<string, unknown>>) => {
    const answers = hosts.map((cantal) => cantal.query(rules));
    const values = answers.map((answer) => (answer.kind === 'values' ? answer.values : expect.fail(answer.reason)));
    return { byHost: Object.fromEntries(values.entries()), missing: [], kept: {}, sources: {} };
  };
  const { shop } = await measureUsage(
    { queryByHost, members: () => [] },
    { apps: { shop: ['web'] }, ...period },
    3_720_000,
  );
  return shop ?? expect.fail('no usage');
}

describe('the details of requests', () => {
  it('come from all hosts, and count a path from its first request', async () => {
    const fast = host(() => [
      ...times(90, (): Request => ['GET /?token=secret', 200, 8]),
      ...times(4, (): Request => ['GET /no', 404, 1]),
    ]);
    const slow = host((second) => [
      ...times(6, (id): Request => [`GET /report/${id}`, 200, 2_000]),
      ...(second === 100 ? times(3, (): Request => ['POST /pay', 502, 30]) : []),
    ]);
    const usage = await measure([fast, slow], { seconds: 60, points: 1 });
    expect(usage.details?.statuses).toMatchObject({ '2xx': [48], '4xx': [2] });
    expect(detailLines(usage).slice(2)).toEqual([
      expect.stringMatching(/^response time {3}median 7\.6 ms, 95 % within 16\d\d ms, 99 % within 23\d\d ms$/),
      expect.stringMatching(/^status +2xx 95\.\d %, 4xx 4\.0 %, 5xx 0\.\d %$/),
      '',
      'SLOWEST PATH     REQUESTS  ERRORS     MEAN',
      'GET /report/:id       180       0  2000 ms',
      'POST /pay               3       3    30 ms',
      'GET /                2700       0   8.0 ms',
      'other                 120       0   1.0 ms',
      '',
      'FAILING PATH  REQUESTS  ERRORS   MEAN',
      'POST /pay            3       3  30 ms',
    ]);
  });

  it('have few series for endless paths, and still find the one that fails', () => {
    const counts = new RequestCounts();
    const seen = new Set<string>();
    const word = (number: number) =>
      [...number.toString(26)].map((digit) => String.fromCharCode(97 + Number.parseInt(digit, 26))).join('');
    for (let second = 0; second < 3_600; second += 2) {
      // Some of them are asked for often enough to deserve a place.
      log(
        counts,
        second,
        times(20, (index) => [`GET /${word(20 * second + Math.max(index, 5))}`, 200, 5]),
      );
      if (second > 3_000) log(counts, second, [['GET /cart', 500, 5]]);
      for (const { name, labels } of counts.details.metrics(own))
        if (name === 'http.path.requests') seen.add(labels?.path ?? '');
    }
    expect(seen.size).toBeLessThanOrEqual(maxPaths + 1 + 10 + 30);
    expect(seen).toContain('GET /cart');
    const totals = counts.details.metrics(own).filter(({ name }) => name === 'http.path.requests');
    expect(totals).toHaveLength(maxPaths + 1);
  });

  it.each([
    ['GET /api/v2/orders/17/items', 'GET /api/v2/orders/:id/items'],
    ['PUT /u/anna@example.com;jsessionid=1', 'PUT /u/:id'],
    ['GET /reset/3f2a9c1e-0b7d-4c55-9a10-6e2f8d7c4b3a', 'GET /reset/:id'],
    ['GET /a/b/c/d/e/f/g', 'GET /a/b/c/d/e/*'],
    ['GET /\u001b[2J', 'GET /?[2J'],
    ['\\x16\\x03 /', null],
  ])('count %j as %j', (request, pattern) => {
    expect(pathPattern(request)).toBe(pattern);
  });

  it('do not exist for an app without requests', () => {
    expect(new RequestCounts().details.metrics(own)).toEqual([]);
  });
});

describe('the memory and CPU of a process', () => {
  const deployed = (second: number) => (second < 70 ? { 'web-r1-0': second === 50 ? 990 : 100 } : { 'web-r2-0': 200 });
  const hosts = () => [
    host(() => [], deployed),
    host(
      () => [],
      () => ({ 'web-r1-1': 300 }),
    ),
  ];

  it('continue across a deployment, and keep the peak', async () => {
    const { web } = (await measure(hosts(), { seconds: 90, points: 3 })).details?.resources ?? {};
    expect(web).toMatchObject({
      memoryBytes: [1290, 500, 500],
      largestBytes: [990, 300, 300],
      limitBytes: [1000, 1000, 1000],
    });
    expect(web?.cores.map((cores) => cores?.toFixed(1))).toEqual(['0.5', '0.5', '0.5']);
  });

  it('include the unfinished interval of a long period, and end at a given time', async () => {
    const month = await measure(hosts(), { seconds: 30 * 86_400, points: 120 });
    expect([month.times.at(-1), month.details?.resources.web?.largestBytes.at(-1)]).toEqual([3_720_000, 990]);
    const before = await measure(hosts(), { seconds: 20, points: 1, until: 3_640_000 });
    expect(before.details?.resources.web?.memoryBytes).toEqual([400]);
  });
});

import { describe, expect, it } from 'vitest';
import { type AppRoutesOptions, appRoutes } from '../../src/agent/apps/routes.ts';
import type { UsageView } from '../../src/apps/model/api.ts';
import type { Period } from '../../src/apps/usage/period.ts';
import type { UsageQuery } from '../../src/apps/usage/rules.ts';
import { measureUsage } from '../../src/apps/usage/usage.ts';
import type { ClusterMember } from '../../src/cantal/remote/by-host.ts';
import { type Cantal, startCantal } from '../../src/cantal/shell.ts';
import type { HttpRequest } from '../../src/http/route.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { memoryScanner } from '../cantal/memory-scanner.ts';

type ValueAt = (second: number) => number | null;
type Series = readonly [labels: Record<string, string>, valueAt: ValueAt];

/** A host that has scanned at the seconds 1, 3 … 65. */
function host(...series: readonly Series[]): Cantal {
  const scanner = memoryScanner();
  const cantal = startCantal({ scanner, intervalMs: 2_000, version: '1' });
  for (const [labels] of series)
    scanner.series(labels, labels.metric?.includes('memory') ? SeriesKind.integer : SeriesKind.counter);
  for (let second = 1; second <= 65; second += 2)
    scanner.scan(
      second * 1000,
      series.map(([, valueAt]) => valueAt(second)),
    );
  return cantal;
}

function http(metric: string, valueAt: ValueAt, labels: Record<string, string> = {}): Series {
  return [{ group: 'http', metric: `http.${metric}`, app: 'shop', process: 'web', ...labels }, valueAt];
}

function memory(name: string, valueAt: ValueAt): Series {
  return [{ metric: 'cgroup.memory.working_set', cgroup: `system.lithos.app@${name}.0` }, valueAt];
}

async function measure(hosts: readonly Cantal[], period: Period = { seconds: 60, points: 1 }) {
  return (await measureAll(hosts, { apps: { shop: ['web', 'web-admin'] }, ...period })).shop as UsageView;
}

function measureAll(hosts: readonly Cantal[], query: UsageQuery) {
  async function queryByHost(rules: Readonly<Record<string, unknown>>) {
    const answers = hosts.map((cantal) => {
      const answer = cantal.query(rules);
      if (answer.kind === 'refused') throw new Error(answer.reason);
      return answer.values;
    });
    return { byHost: Object.fromEntries(answers.entries()), missing: ['c3'], kept: {}, sources: {} };
  }
  const members = () => [{ id: 'c3', hostname: 'web3' } as ClusterMember];
  return measureUsage({ queryByHost, members }, query, 65_500);
}

describe('the usage of an app', () => {
  it('adds the requests of all routers and weights their times', async () => {
    const usage = await measure([
      host(
        http('requests', (s) => 9 * s),
        http('time', (s) => 90 * s),
        http('errors', (s) => 2 * s),
      ),
      host(
        http('requests', (s) => s),
        http('time', (s) => 110 * s),
      ),
      host(
        http('requests', (s) => s, { app: 'blog' }),
        http('requests', (s) => s, { pid: '7' }),
      ),
    ]);
    expect(usage.processes.web).toMatchObject({ requestsPerSecond: [10], errorsPerSecond: [2], meanMs: [20] });
    expect(usage.processes['web-admin']).toMatchObject({ requestsPerSecond: [null], memoryBytes: null });
    expect(usage.missing).toEqual(['web3']);
  });

  it('distinguishes unknown from idle intervals and ignores the reset of a counter', async () => {
    const counter: ValueAt = (s) => (s < 20 ? null : s < 40 ? 100 : 3 * (s - 40));
    const usage = await measure([host(http('requests', counter), http('time', counter))], { seconds: 60, points: 3 });
    expect(usage.times).toEqual([20_000, 40_000, 60_000]);
    expect(usage.processes.web).toMatchObject({ requestsPerSecond: [null, 0, 3], meanMs: [null, null, 1] });
  });

  it('counts each running instance once, and ended ones only for the peak', async () => {
    const shared = host(
      memory('shop:web-r1-1', (s) => (s > 30 ? null : s === 11 ? 900 : 50)),
      memory('shop:web-r2-1', () => 100),
      memory('shop:web-admin-r2-1', () => 5_000),
      memory('shop2:web-r2-1', () => 7_000),
      [{ metric: 'cgroup.cpu.usage', cgroup: 'lithos.app@shop:web-r2-1.0' }, (s) => 250_000 * s],
    );
    const { processes } = await measure([shared, shared, host(memory('shop:web-r2-2', () => 200))]);
    expect(processes.web).toMatchObject({ memoryBytes: 300, peakMemoryBytes: 900, cores: 0.25 });
    expect(processes['web-admin']).toMatchObject({ memoryBytes: 5_000, cores: null });
  });

  it('keeps the apps of one query apart', async () => {
    const names = Array.from({ length: 150 }, (_, index) => `shop${index}`);
    const all = host(
      ...names.flatMap((app, index) => [
        http('requests', (s) => index * s, { app }),
        memory(`${app}:web-r1-0`, (s) => (s === 11 ? 1000 + index : index)),
      ]),
    );
    const query = { apps: Object.fromEntries(names.map((app) => [app, ['web']])), seconds: 60, points: 1 };
    const usage = await measureAll([all], query);
    expect(names.map((app) => usage[app]?.processes.web)).toMatchObject(
      names.map((_, index) => ({ requestsPerSecond: [index], memoryBytes: index, peakMemoryBytes: 1000 + index })),
    );
    const { shop7 } = await measureAll([all], { ...query, isTrafficOnly: true });
    expect(shop7?.processes.web).toMatchObject({ requestsPerSecond: [7], memoryBytes: null });
  });

  it.each(['seconds=x', 'seconds=2592001', 'until=x', 'seconds=', 'points=0', 'points=16', 'points=1.5'])(
    'refuses %s',
    async (query) => {
      const state = () => ({ apps: { shop: { name: 'shop' } } });
      const routes = appRoutes({ state, scheduling: [] } as unknown as AppRoutesOptions);
      const request = { params: { app: 'shop' }, query: new URLSearchParams(query) } as unknown as HttpRequest;
      expect(await routes.find(({ path }) => path === '/v1/apps/:app/usage')?.handle(request)).toEqual({
        status: 400,
        json: { error: expect.stringMatching(`^${query.split('=')[0]}`) },
      });
    },
  );
});

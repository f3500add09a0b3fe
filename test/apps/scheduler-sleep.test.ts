import { describe, expect, it } from 'vitest';
import { doorTable } from '../../src/apps/host/door-table.ts';
import { readyText } from '../../src/apps/model/process-text.ts';
import type { ReleaseProcess } from '../../src/apps/model/release.ts';
import { sleepLines } from '../../src/apps/model/sleep-view.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop, web } from './scheduled.ts';

const gib = 2 ** 30;
const autoscale = { min: 0, max: 1, sleepAfterMs: 60_000 };
const sleepy = (image: string, more: Partial<ReleaseProcess> = {}) => web(image, { instances: 1, autoscale, ...more });
const other = releaseOf('big', {
  app: 'other',
  processes: { web: processOf('big', { instances: 1, memory: 2 * gib }) },
});
const noRoom = expect.objectContaining({ error: expect.stringContaining('No host can take') });
const asleep = { ...ready, asleep: 5 };

async function shopOf(release = sleepy('a'), hosts = 2, memory?: number): Promise<Shop> {
  const shop = new Shop(hosts, memory);
  await shop.deploy(release);
  return shop;
}

/** The names of the instances whose config lets them sleep. */
function allowed(shop: Shop): readonly string[] {
  type Configs = Record<string, { door?: { 'sleep-after'?: number } }>;
  const nodes = shop.parents[0]?.nodes as unknown as Record<string, { roles: { shop?: { processes: Configs } } }>;
  return Object.values(nodes).flatMap(({ roles }) =>
    Object.entries(roles.shop?.processes ?? {}).flatMap(([name, { door }]) =>
      door?.['sleep-after'] === 60 ? name : [],
    ),
  );
}

const lines = (shop: Shop) => sleepLines(shop.view.processes[0]!, String);

describe('a process with min: 0', () => {
  it('counts as ready while it sleeps, and all routers wait for it', async () => {
    const shop = await shopOf();
    expect([allowed(shop), lines(shop)]).toEqual([['web-r1-0'], [expect.stringMatching(/^web sleeps after 1/)]]);
    shop.behave = () => asleep;
    await shop.settle();
    expect(shop.view).toMatchObject({ settled: true, warnings: [], processes: [{ ready: 1, wanted: 1 }] });
    expect(readyText(shop.view.processes[0]!)).toBe('asleep');
    const [door] = doorTable(shop.state, 'elsewhere', new Map(), 0).doors;
    expect([door?.sleep, Object.values(door?.remote ?? {})]).toEqual(['allowed', [1]]);
    expect(JSON.stringify(shop.parents[0]?.roles)).toContain('"wakes":true');
  });

  it('is updated without waking, and the new instance stays awake until the update has ended', async () => {
    const shop = await shopOf();
    shop.behave = (image) => (image === 'a' ? asleep : ready);
    await shop.round(shop.upload(sleepy('b')));
    for (let round = 0; round < 5; round++) await shop.round();
    expect([shop.view.updates[0]?.outcome, shop.running(), allowed(shop)]).toEqual([
      'running',
      ['web-r1', 'web-r2'],
      ['web-r1-0'],
    ]);
    await shop.settle();
    expect(allowed(shop)).toEqual(['web-r2-1']);
  });

  it('stays awake after scale, and with a minimum, without a new instance', async () => {
    const shop = await shopOf();
    await shop.deploy({ ...web('a', { instances: 1 }), image: 'b' });
    expect([shop.running(), allowed(shop)]).toEqual([['web-r1'], []]);
    await shop.deploy({ ...sleepy('a'), image: 'c' });
    expect(allowed(shop)).toEqual(['web-r1-0']);
    await shop.press('scale', { process: 'web', instances: 2 });
    await shop.settle();
    expect([allowed(shop), lines(shop)]).toEqual([[], [expect.stringContaining('because stellwerk scale')]]);
  });

  it('may sleep while the tree of another host is down', async () => {
    const shop = await shopOf();
    const [, other] = [...shop.hosts].find(([each]) => each !== shop.hostsOf('web')[0])!;
    other.more = { instances: undefined };
    await shop.settle();
    expect(allowed(shop)).toEqual(['web-r1-0']);
  });

  it('lends its room while it sleeps, and moves after waking as soon as another host has room', async () => {
    const shop = await shopOf(sleepy('a', { memory: 2 * gib }), 2, 3 * gib);
    const [home] = shop.hostsOf('web');
    const spare = [...shop.hosts].find(([name]) => name !== home)![1];
    spare.memory = gib;
    expect(await shop.round(shop.upload(other))).toEqual([noRoom]);
    shop.behave = (image) => (image === 'a' ? asleep : ready);
    await shop.round(shop.upload(other));
    await shop.settle();
    expect(Object.values(shop.state.apps.other?.instances ?? {})).toMatchObject([{ host: home }]);
    shop.behave = () => ready;
    await shop.settle();
    expect([shop.hostsOf('web'), shop.view.processes[0]?.unplaced]).toEqual([[home], null]);
    spare.memory = 3 * gib;
    shop.history = [];
    await shop.settle();
    expect(shop.hostsOf('web')).toEqual([expect.not.stringContaining(home!)]);
    expect(shop.history.every((running) => running.includes('web-r1'))).toBe(true);
    expect(shop.state.apps.shop?.adjustments?.[0]?.text).toContain('has woken');
  });

  it('keeps its room if it has a volume', async () => {
    const shop = await shopOf(sleepy('a', { memory: 2 * gib, volumes: ['data'] }), 1, 3 * gib);
    shop.behave = () => asleep;
    expect(await shop.round(shop.upload(other))).toEqual([noRoom]);
  });
});

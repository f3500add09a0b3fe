import { describe, expect, it } from 'vitest';
import { doorTable } from '../../src/apps/host/door-table.ts';
import type { PublishedPort } from '../../src/apps/model/release.ts';
import type { AppsState } from '../../src/apps/model/state.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop, shopWith, web } from './scheduled.ts';

const ssh: PublishedPort = { protocol: 'tcp', port: 2222, target: 22 };

const tableOf = (state: AppsState, host = 'elsewhere') => doorTable(state, host, new Map(), 0);
const portsOf = (state: AppsState) => tableOf(state).names?.[0]?.ports;

describe('a further port', () => {
  it('gets a side door that leads to the instances that listen on it, and survives their restart', async () => {
    const shop = await shopWith(web('a', { instances: 2 }), 2);
    shop.behave = (_, name) => (name.endsWith('-0') ? { ...ready, ports: ['53/udp'] } : ready);
    await shop.settle();
    const expected = [
      { protocol: 'tcp', port: 3000, door: shop.state.apps.shop?.doors.web, remote: { '10.0.0.1': 1, '10.0.0.2': 1 } },
      { protocol: 'udp', port: 53, door: 24_998, remote: { '10.0.0.1': 1 } },
    ];
    expect(portsOf(shop.state)).toEqual(expected);
    shop.behave = () => ({});
    await shop.settle();
    expect(shop.state.apps.shop?.side_doors).toEqual({ 'web:53/udp': 24_998 });
    shop.behave = () => ({ ...ready, ports: ['54/udp'] });
    await shop.settle();
    expect(shop.state.apps.shop?.side_doors).toEqual({ 'web:54/udp': 24_997 });
  });

  it('leaves the last number to the path tests, and so does a door', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 1);
    Object.assign(shop.state, { serial: 4_999 });
    Object.assign(shop.state.apps.shop ?? {}, { doors: {} });
    shop.behave = () => ({ ...ready, ports: ['9187/tcp'] });
    await shop.settle();
    expect(portsOf(shop.state)).toMatchObject([{ door: 20_000 }, { door: 24_998 }]);
  });

  it('cannot take all numbers of the cluster', async () => {
    const shop = await shopWith(web('a', { instances: 1 }), 1);
    shop.behave = () => ({ ...ready, ports: Array.from({ length: 600 }, (_, index) => `${index + 1}/udp`) });
    await shop.settle();
    expect(Object.keys(shop.state.apps.shop?.side_doors ?? {})).toHaveLength(500);
  });

  it('keeps an instance without a door running until the hosts have stopped using it', async () => {
    const shop = new Shop(2);
    shop.behave = () => ({ ready: true, ports: ['53/udp'] });
    await shop.deploy(releaseOf('a', { routes: [], processes: { dns: processOf('a', { port: 'none' }) } }));
    await shop.press('scale', { process: 'dns', instances: 0 });
    expect([shop.running(), portsOf(shop.state)?.[0]?.remote]).toEqual([['dns-r1'], {}]);
  });
});

it('replaces the addresses in a template of environ, and nothing else', async () => {
  const environTemplates = { URL: `\${WEB_HOST}:\${WEB_PORT}/\${DB_HOST}/$WEB_HOST/%1` };
  const shop = await shopWith(web('a', { instances: 1, environTemplates }), 1);
  const URL = `10.82.0.1:${shop.state.apps.shop?.doors.web}/\${DB_HOST}/$WEB_HOST/%1`;
  expect(shop.parents[0]?.nodes).toMatchObject({
    h1: { roles: { shop: { processes: { 'web-r1-0': { environ: { URL }, reaches: ['app@shop/web'] } } } } },
  });
});

describe('a published port', () => {
  function cluster(): Shop {
    const shop = new Shop(2);
    const publishing = { allowed: { 'app@': [{ first: 1024, last: 19_999 }] }, used: ['8379/tcp'] };
    for (const host of shop.hosts.values()) host.more = { publishing };
    return shop;
  }

  async function refusal(shop: Shop, publish: readonly PublishedPort[], app = 'shop'): Promise<unknown> {
    const [answer] = await shop.round(
      shop.upload(releaseOf('b', { app, processes: { web: processOf('b', { publish }) } })),
    );
    return (answer as { readonly error?: string }).error;
  }

  it('opens on routing hosts without a restart, and closes during a pause', async () => {
    const shop = cluster();
    shop.host('h2').more = { router: undefined };
    await shop.deploy(web('a', {}));
    const running = shop.running();
    await shop.deploy({ ...web('a', { publish: [ssh] }), image: 'b' });
    expect(shop.running()).toEqual(running);
    const published = (host: string) => tableOf(shop.state, host).published;
    expect([published('h1'), published('h2')]).toEqual([[{ ...ssh, sandbox: 'app@shop', name: 'web' }], []]);
    await shop.press('pause');
    expect(published('h1')).toEqual([]);
  });

  it.each([
    [
      { publishing: { allowed: {}, used: [] } },
      'h2 allows no ports. Run stellwerk setup --publish-ports RANGES there.',
    ],
    [{ publishing: { allowed: { 'app@shop': [{ first: 25, last: 25 }] }, used: [] } }, 'h2 allows only 25.'],
    [
      { publishing: { allowed: { 'app@': [{ first: 1, last: 9999 }] }, used: ['2222/tcp'] } },
      'a program of h2 uses it',
    ],
  ])('is refused if a host reports %j', async (facts, text) => {
    const shop = cluster();
    shop.host('h2').more = facts;
    expect(await refusal(shop, [ssh])).toContain(text);
  });

  it('is named at the end of the deployment, with a note if nothing listens on its target', async () => {
    const update = await cluster().deploy(web('a', { publish: [{ ...ssh, port: 3333, target: 3000 }, ssh] }));
    expect(update?.steps.at(-1)?.text).toBe(
      'http://shop.test, port 3333/tcp, port 2222/tcp (web does not listen on 22/tcp yet)',
    );
  });

  it('is refused twice in a release, and without a routing host', async () => {
    const shop = cluster();
    expect(await refusal(shop, [ssh, ssh])).toBe('The release publishes 2222/tcp twice.');
    for (const host of shop.hosts.values()) host.more = { router: undefined };
    expect(await refusal(shop, [ssh])).toContain('no host has a router');
  });

  it('belongs to an app from the start of its deployment, for one protocol', async () => {
    const shop = cluster();
    expect(await refusal(shop, [ssh])).toBeUndefined();
    expect(await refusal(shop, [ssh], 'blog')).toContain('2222/tcp belongs to the app shop');
    expect(await refusal(shop, [{ ...ssh, protocol: 'udp' }], 'blog')).toBeUndefined();
  });

  it('does not hold up later releases when a program of a host takes it', async () => {
    const shop = cluster();
    await shop.deploy(web('a', { publish: [ssh] }));
    shop.host('h2').more = { publishing: { allowed: {}, used: ['2222/tcp'] } };
    expect(await refusal(shop, [ssh])).toBeUndefined();
  });
});

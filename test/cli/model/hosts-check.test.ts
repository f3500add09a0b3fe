import { describe, expect, it } from 'vitest';
import type { Forecast } from '../../../src/apps/forecast/api.ts';
import { outlookOf, survives } from '../../../src/apps/forecast/outlook.ts';
import type { AppView } from '../../../src/apps/model/api.ts';
import { outlookLines } from '../../../src/cli/cluster/nodes/check/text.ts';
import type { BackupsView } from '../../../src/features/backups/model/api.ts';
import type { IngressView, RouterView } from '../../../src/features/ingress/api.ts';
import { shopWith, web } from '../../apps/scheduled.ts';
import { programOf, releaseOf } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const full = () => shopWith(web('a', { instances: 3, memory: 1500 * 2 ** 20 }), 3, 2304 * 2 ** 20);

describe('stellwerk hosts check', () => {
  it('answers a reader for each host, and changes nothing', async () => {
    const shop = await shopWith(web('a', { instances: 3 }));
    const { exits } = await modelCommands(shop, { people: { anna: 'view' } });
    const before = shop.parents;
    const output = await exits(0, 'hosts check', { as: 'anna' });
    expect(output).toMatch(
      /^If h2 is lost now, the cluster recovers by itself:\n +shop\/web +keeps running, with 1 new/m,
    );
    expect(output.match(/majority +remains: 2 hosts left, 2 needed/g)).toHaveLength(3);
    expect(await exits(0, 'hosts drain h2 --plan', { as: 'anna' })).toContain('A drain of h2 empties it');
    expect(JSON.parse(await exits(0, 'hosts check h3 --json'))).toMatchObject({ host: 'h3', survives: true });
    expect(shop.parents).toBe(before);
  });

  it('does not blame other hosts in a cluster of one', async () => {
    const { exits } = await modelCommands(await shopWith(web('a', {}), 1));
    expect(await exits(1, 'hosts check h1')).toMatch(/shop\/web +stops, because no other host is available/);
  });

  it('fails for work that fits nowhere, and for a host that is down or unknown', async () => {
    const shop = await full();
    const { exits } = await modelCommands(shop);
    expect(await exits(1, 'hosts check h1')).toMatch(/loses 1 of 3 instances, because no other .*\n +h2: 548 MiB free/);
    expect(await exits(4, 'hosts drain h1 --plan')).toMatch(/keeps 1 of 3 instances on h1.*would stop shop\/web/s);
    expect(await exits(0, 'hosts drain h1 --plan --stop-rest')).toContain('--stop-rest stops shop/web');
    expect(await exits(1, 'hosts check h9')).toContain('no host is called h9; the cluster has h1, h2, h3');
    expect(await exits(1, 'hosts drain h9 --plan')).toContain('no host is called h9');
    shop.host('h3').isDead = true;
    expect(await exits(1, 'hosts check')).toMatch(/is lost: 1 host left, 2 needed.*h3 is down already/s);
  });

  it('plans no empty host while a run is open there', async () => {
    const shop = await shopWith(web('a', { instances: 1 }));
    await shop.deploy(releaseOf('b', { shell: programOf('b') }));
    const { host } = (await shop.press('run')) as { host: string };
    await shop.round();
    const { exits } = await modelCommands(shop);
    expect(await exits(4, `hosts drain ${host} --plan`)).toMatch(/does not empty it.*stays until its user ends it/s);
    await exits(0, `hosts drain ${host} --plan --stop-rest`);
  });

  it('predicts the apps beside an own scheduler, and names the other roles', async () => {
    const shop = await shopWith(web('a', { instances: 3 }));
    shop.sources = {
      'main.lua': `local apps, toolbox = require 'stellwerk/apps', require 'stellwerk/toolbox'
        local own = { schedule = { roles = { cache = { template = 'cache' } }, nodes = { h2 = { roles = { cache = {} } } } } }
        return { scheduler = function(input) return toolbox.merge { apps.schedule(input), own } end }`,
    };
    const { exits } = await modelCommands(shop);
    expect(await exits(4, 'hosts check h2')).toMatch(/partly unknown.*shop\/web.*own scheduler places the role cache/s);
    await exits(4, 'hosts drain h2 --plan');
    await exits(0, 'hosts check h1');
  });
});

describe('the outlook', () => {
  const forecast: Forecast = {
    ...{ host: 'h1', event: 'loss', now: 7_300_000, majority: { left: 2, needed: 2, remains: true } },
    ...{ processes: [], runs: [], openRuns: [], volumes: [], copies: [], standbys: {}, updating: [], gaps: [] },
  };
  const router = (hostname: string, more: object = {}) =>
    ({
      hostname,
      readiness: 'ready',
      holds: [],
      addresses: ['192.0.2.1'],
      floating: { routed: [] },
      ...more,
    }) as unknown as RouterView;
  const ingressOf = (other: object, more: object = {}): IngressView => ({
    routers: [router('h1', { holds: ['192.0.2.9'] }), router('h2', other)],
    ...{ addresses: [], providers: [], dns: null, domains: ['shop.test'], publicKey: null, ...more },
  });
  const [floating, dns] = [{ addresses: ['192.0.2.9'] }, { providers: [{ ttl: 60 }] }];

  it.each([
    [ingressOf({}), true, 'fail if they use the address of h1; h2 can serve them'],
    [ingressOf({ readiness: 'down' }), false, 'no other router is ready'],
    [ingressOf({}, floating), true, 'remain: 192.0.2.9 moves to h2'],
    [ingressOf({ floating: { obstacle: 'no keepalived' } }, floating), false, 'no other router can take 192.0.2.9'],
    [ingressOf({ floating: { routed: ['192.0.2.9'] } }, floating), false, 'no other router can take 192.0.2.9'],
    [ingressOf({ addresses: [] }, dns), false, 'no other ready router has a public address'],
    [ingressOf({ addresses: ['2001:db8::2'] }, dns), false, 'no other ready router has a public address'],
    [ingressOf({}, dns), true, 'h1 leaves DNS, but resolvers may use it for 1 min more'],
  ])('tells whether visitors remain (%#)', (ingress, isSurvived, text) => {
    const outlook = outlookOf(forecast, { apps: [], backups: undefined, ingress });
    expect([survives(outlook), outlookLines(outlook).join()]).toEqual([isSurvived, expect.stringContaining(text)]);
  });

  it('names the host that has the last writes of a lost volume', () => {
    const lostWith = (copy: object) => {
      const copies = [{ app: 'shop', name: 'data', isOnly: true, ...copy }];
      const outlook = outlookOf({ ...forecast, copies }, { apps: [], backups: undefined, ingress: ingressOf({}) });
      return [survives(outlook), outlookLines(outlook).join().includes('they are lost with it')];
    };
    expect([lostWith({}), lostWith({ isLast: true })]).toEqual([
      [true, false],
      [false, true],
    ]);
  });

  it('has the ages of the copies, the standby and the backup', () => {
    const volume = {
      app: 'shop',
      name: 'data',
      to: null,
      byHand: 'h2',
      refusal: null,
      copies: [{ host: 'h2', upTo: 5 }],
    };
    const app = {
      name: 'shop',
      storage: [{ name: 'data', copies: [{ host: 'h2', upTo: 7_296_000 }] }],
      standby: { site: 'ams', volumes: [{ name: 'data', upTo: 7_291_000 }] },
    } as unknown as AppView;
    const backups = { tasks: { 'shop/data': { last: { atMs: 100_000 } } } } as unknown as BackupsView;
    const volumes = [volume, { ...volume, name: 'files', byHand: null, copies: [] }];
    const outlook = outlookOf({ ...forecast, volumes }, { apps: [app], backups, ingress: ingressOf({}) });
    expect(outlookLines(outlook).slice(0, 3)).toEqual([
      expect.stringContaining(
        'the copy on h2 is 4 s old; the copy in the site ams is 9 s old; the last backup is 2 h old',
      ),
      expect.stringContaining('continues on h2 after: stellwerk volumes move shop/data'),
      expect.stringContaining('all its data is at risk'),
    ]);
    expect(survives(outlook)).toBe(false);
  });
});

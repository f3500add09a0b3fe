import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { drillRecord, type Records } from '../../../src/apps/model/records.ts';
import type { Site } from '../../../src/apps/model/sites.ts';
import { routerPath } from '../../../src/apps/router/layout.ts';
import { type Certificates, startCertificates } from '../../../src/features/certificates/agent.ts';
import { readCatalog } from '../../../src/features/certificates/catalog.ts';
import type { Entry } from '../../../src/features/certificates/records.ts';
import { peerHttp } from '../../../src/http/peers/peer-http.ts';
import { freePorts } from '../../support/free-port.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { until } from '../../support/until.ts';
import { agentAt, clusterKey } from './agents.ts';
import { type Pebble, startPebble } from './pebble.ts';
import { type RouterHost, routerHost, routerObstacle } from './router-host.ts';

const obstacle = routerObstacle ?? missingPrograms('openssl', 'pebble');
const ports = await freePorts(3);
/** The first agent has the router. The others lead in turn. */
const [routerPort = 0, first = 0, second = 0] = ports;
const domains = ['shop.test', `${'long-'.repeat(12)}a.shop.test`];

let host: RouterHost;
let records: Records;
let brief: Pebble;
let lasting: Pebble;
let acme: Pebble['acme'];
let leader: number | null = null;
let aheadMs = 0;
let changes = 0;
const others: Certificates[] = [];
const stops: (() => unknown)[] = [];

function entryOf(domain: string): Entry | undefined {
  return readCatalog(records).acme.get(domain);
}

function entries(): readonly Entry[] {
  return [...readCatalog(records).acme.values()];
}

function want(...names: string[]): void {
  for (const other of others) other.want(names.map((domain) => ({ domain, tls: 'auto' })));
}

function isServed(domain: string, { root }: Pebble): Promise<boolean> {
  return host.ask(`https://${domain}/`, { ca: root }).then(Boolean, () => false);
}

describe.skipIf(skipped(obstacle === null, 'certificates by ACME', obstacle ?? ''))('certificates by ACME', () => {
  beforeAll(async () => {
    const own = agentAt(routerPort, ports, () => false);
    records = own.records;
    host = await routerHost({ ...own, reloadPauseMs: 0 });
    stops.push(host.stop, await own.listen(host.router.routes));
    const where = { dir: host.tree.dir, ip: '127.0.0.1', target: { ip: '127.0.0.1', port: host.http } };
    brief = await startPebble({ ...where, lifeSeconds: 60 });
    stops.push(brief.stop);
    lasting = await startPebble({ ...where, lifeSeconds: 86_400 });
    stops.push(lasting.stop);
    acme = brief.acme;
    for (const port of [first, second]) {
      const agent = agentAt(port, ports, () => leader === port);
      const options = {
        ...agent,
        settings: () => ({ ...host.settings, state: join(host.tree.dir, String(port)), acme }),
        resolve: async (domain: string) => (domain === 'unknown.test' ? [] : ['127.0.0.1']),
        nowMs: () => Date.now() + aheadMs,
        rerender: () => (changes += port === first ? 1 : 0),
        log() {},
      };
      const certificates = startCertificates(options, () => true);
      others.push(certificates);
      stops.push(await agent.listen(certificates.routes), certificates.stop);
    }
    const site: Site = { tls: 'auto', locations: { '/': { app: 'shop', limits: { bodyBytes: 1, timeMs: 1 } } } };
    await host.serve({ sites: Object.fromEntries(domains.map((domain) => [domain, site])), paused: { shop: '' } });
  });
  afterAll(async () => {
    for (const stop of stops.reverse()) await stop();
  });

  const step = story();

  step('continues the order of a former leader with the same account', async () => {
    expect((await host.ask('http://shop.test/')).status).toBe(503);
    await expect(host.ask('https://shop.test/')).rejects.toThrow('unrecognized name');
    leader = first;
    const unsubscribe = records.onChange(() => {
      if (entryOf('shop.test')?.order !== undefined) leader = second;
    });
    want(...domains, 'unknown.test');
    for (const domain of domains) await until(() => isServed(domain, brief), entries);
    unsubscribe();
    expect(leader).toBe(second);
    expect(brief.counts()).toEqual({ accounts: 1, orders: 2, certificates: 2 });
    expect(entryOf('unknown.test')?.failure?.text).toContain('DNS has no address for unknown.test');
  });

  step('renews expired certificates of a paused app in one change', async () => {
    expect((await host.ask('http://shop.test/a?b')).headers.location).toBe(`https://shop.test:${host.https}/a?b`);
    await until(() => Object.keys(others[0]?.files() ?? {}).length === 2);
    changes = 0;
    acme = lasting.acme;
    aheadMs = 61_000;
    expect(others[0]?.views(['shop.test'])).toMatchObject([{ problem: 'it has expired' }]);
    expect(others.map((other) => other.warnings().length)).toEqual([0, 2]);
    for (const domain of domains) await until(() => isServed(domain, lasting), entries);
    expect([changes, lasting.counts().certificates]).toEqual([1, 2]);
    expect(others[0]?.files()).toEqual(others[1]?.files());
    expect(host.router.metrics()).toContainEqual(
      expect.objectContaining({ name: 'certificate.percent_left', labels: { domain: 'shop.test' }, value: 99 }),
    );
  });

  step('reports a failed order on all hosts and repeats it after a minute', async () => {
    acme = { ...lasting.acme, roots: brief.acme.roots };
    want('late.test');
    await until(() => Boolean(others[0]?.views()[0]?.problem), entries);
    expect(others[0]?.views()).toMatchObject([{ notAfter: null, problem: expect.stringContaining(acme.url) }]);
    acme = lasting.acme;
    aheadMs += 60_000;
    await until(() => entryOf('late.test')?.issued !== undefined, entries);
    expect(entryOf('late.test')?.failure).toBeUndefined();
  });

  step('orders nothing in a drill', async () => {
    await records.set({ [drillRecord.key]: { cluster: 'lost', backup: 'state', atMs: 0 } });
    want('drill.test');
    await until(() => others[0]?.views()[0]?.problem?.includes('drill'), entries);
    expect(entryOf('drill.test')).toBeUndefined();
  });

  step('keeps keys in private files and sends them only over TLS', async () => {
    const folder = routerPath(host.settings, 'certificates');
    expect(new Set(readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777))).toEqual(
      new Set([0o600]),
    );
    expect(JSON.stringify([entries(), host.router.machine()])).not.toContain('PRIVATE');
    const clear = peerHttp({ keys: [clusterKey] });
    stops.push(clear.stop);
    const path = `/v1/peer/certificates/${entryOf('shop.test')?.issued?.digest}`;
    await expect(clear.getJson(`127.0.0.1:${routerPort}`, path, 30_000, 100_000)).rejects.toThrow('only over TLS');
  });
});

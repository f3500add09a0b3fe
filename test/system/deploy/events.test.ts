import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { describe, expect } from 'vitest';
import type { ClusterEvent, EventsAnswer } from '../../../src/agent/events/api.ts';
import { digestOf } from '../../../src/http/access/token.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { checkLayout, launch, noBrowser, openPage, photograph } from '../../web/browser.ts';
import { openTab } from '../app-page.ts';
import { deployedShop, patiently, url } from './deployed-shop.ts';

const what = 'the timeline and the search of logs';
const obstacle = clusterObstacle();
const manifest = `instances: 3
memory: 48Mi
check: /health
tls: off
update: { watch: 0s, drain: 1s }
environ: { GREETING: confidential }
`;
const changes = [
  'memory: 32 MiB → 48 MiB',
  'variables: GREETING added',
  'settings: update',
  'image: /settings changed',
];

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 300_000 }, () => {
  const shop = deployedShop();
  const run = async (...words: readonly string[]) =>
    succeed(shop.cluster.run(words, { cwd: join(shop.cluster.home, 'shop') }));
  const eventsOn = async (host: Host, query = ''): Promise<readonly ClusterEvent[]> =>
    (await host.get<EventsAnswer>(`/v1/events?limit=1000&${query}`)).events;
  const textsOf = async (kinds: string) =>
    (await eventsOn(shop.cluster.entry, `kind=${kinds}`)).map(({ text }) => text);

  async function expectSameOnAll(): Promise<void> {
    const hosts = shop.cluster.hosts.filter(({ isOn }) => isOn);
    const distinct = async () =>
      new Set((await Promise.all(hosts.map((host) => eventsOn(host)))).map((all) => JSON.stringify(all)));
    await expect.poll(async () => (await distinct()).size, patiently).toBe(1);
  }

  const step = story();

  step('names the changes in the plan, the deployment and the status', async () => {
    await shop.cluster.entry.http(`${url}?id=order-of-r1`);
    shop.cluster.sample('shop', { version: 'v2', manifest });
    const listed = (indent: string) => changes.map((change) => `${indent}${change}\n`).join('');
    expect((await run('deploy', '--plan')).stdout).toContain(`Differences from r1, which serves:\n${listed('  ')}`);
    expect((await run('deploy')).stdout).toContain(`  change  ${listed(' '.repeat(10)).trimStart()}`);
    await expect.poll(async () => (await shop.cluster.app('shop')).releases[0]?.changes, patiently).toEqual(changes);
    expect((await run('status', 'shop')).stdout).toContain(`has changed:\n${listed('    ')}`);
  });

  step('records who has scaled and rolled back, on all hosts and without values', async () => {
    // The name that the client claims does not count.
    await shop.cluster.scale('shop', 'web', 2, 'anna');
    await expect.poll(() => textsOf('scale'), patiently).toEqual(['web is scaled to 2 instances']);
    await expectSameOnAll();
    const { stdout } = await run('events', 'shop', '--since', '1h', '--kind', 'deploy,deployed,scale');
    expect(stdout).toMatch(
      /Deployment of r1, by .*r1 serves.*Deployment of r2.*GREETING added.*r2 serves.*2 instances, by root\n$/s,
    );
    expect(JSON.stringify(await eventsOn(shop.cluster.entry))).not.toContain('confidential');
  });

  step('finds the lines of a release that has ended', async () => {
    await shop.drained();
    const { stdout } = await run('logs', '--grep', '^GET order-.*1$', '--timestamps');
    const [, time = ''] = /^(\S+ \S+) web\d web\.\d: GET order-of-r1\n$/.exec(stdout) ?? [];
    expect(time, stdout).not.toBe('');
    expect((await run('logs', '--grep', 'ORDER', '--ignore-case', '--until', time, '-t')).stdout).toBe(stdout);
  });

  step('shows values only to those who may act on the app', async () => {
    const read = (path: string) => fetch(`http://${shop.cluster.entry.addr}/v1/apps/shop/${path}`, { headers });
    const secret = randomBytes(20).toString('hex');
    const headers = { authorization: `Bearer ${secret}` };
    const person = { name: 'vera', role: 'act', schedulerRoles: ['blog'], digest: digestOf(secret) };
    expect((await shop.cluster.entry.api.post('/v1/people', person)).status).toBe(200);
    await expect.poll(async () => (await read('variables')).text(), patiently).toContain('GREETING');
    expect(await (await read('variables')).text()).not.toContain('confidential');
    for (const path of ['variables/values', 'releases/2/contents']) expect((await read(path)).status).toBe(403);
  });

  step('records a failed release, a rollback and a kill for lack of memory', async () => {
    await shop.deploy({ version: 'v3', exit: 7, manifest }, 1);
    expect((await run('rollback', 'shop', 'r1')).stdout).toContain('memory: 48 MiB → 32 MiB');
    await shop.drained();
    await shop.cluster.run(['exec', 'shop/web', 'sh', '-c', 'a=1; while :; do a=$a$a; done']);
    await expect
      .poll(() => textsOf('deploy-failed,rollback,out-of-memory'), patiently)
      .toEqual([
        expect.stringMatching(/^r3 was not deployed: .*code 7/),
        'Rollback from r2 to r1',
        expect.stringMatching(/^web of r1 ran out of memory \(limit: 32 MiB\) on web\d$/),
      ]);
    await shop.deploy({ version: 'v2', manifest });
  });

  step('records a certificate for the app of its domain', async () => {
    const domain = 'shop.apps.test';
    await shop.cluster.entry.api.post('/v1/certificates', { domain, ...selfSigned(`DNS:${domain}`) });
    await expect
      .poll(() => eventsOn(shop.cluster.entry, 'kind=certificate'), patiently)
      .toMatchObject([{ app: 'shop', text: expect.stringContaining(`${domain} is added`) }]);
  });

  step('counts a crash loop, and records its problem once although the agents restart', async () => {
    const loop =
      'http: none\ninstances: 1\nmemory: 32Mi\nrun: while test ! -e /data/bad; do sleep 1; done; exit 3\nvolumes: { /data: data }\nupdate: { watch: 0s }\n';
    await shop.deploy({ manifest: loop }, 0, 'loop');
    await shop.cluster.run(['exec', 'loop/web', 'touch', '/data/bad']);
    const ofLoop = (kinds: string) => eventsOn(shop.cluster.entry, `app=loop&kind=${kinds}`);
    await expect.poll(() => ofLoop('problem'), patiently).toHaveLength(1);
    for (const host of shop.cluster.hosts) await host.restartAgent();
    await shop.cluster.leader();
    const [{ count = 1 } = {}] = await ofLoop('crash');
    await expect
      .poll(async () => (await ofLoop('crash')).map((each) => (each.count ?? 1) > count), patiently)
      .toEqual([true]);
    await shop.cluster.scale('loop', 'web', 0);
    await expect
      .poll(async () => (await ofLoop('problem,resolved')).map(({ kind }) => kind), patiently)
      .toEqual(['problem', 'resolved']);
    expect(await ofLoop('resolved')).toMatchObject([{ level: 'info' }]);
  });

  step.skipIf(noBrowser(what))('shows them in Chromium, and sets a secret there', async () => {
    const browser = await launch();
    try {
      const origin = `http://${shop.cluster.entry.addr}`;
      const watched = await openPage(browser, `${origin}/app?name=shop#token=${shop.cluster.token}`);
      const { page } = watched;
      const section = (name: string) => page.getByRole('region', { name, exact: true });
      const inspect = (name: string) => (process.env.PAGE_SHOTS ? photograph(watched, name) : checkLayout(page, name));
      await openTab(page, 'Releases');
      await section('Releases').getByText('variables: GREETING added').first().waitFor();
      await openTab(page, 'Settings');
      const variables = section('Variables and secrets');
      await variables.getByRole('button', { name: 'Show values' }).click();
      await variables.getByText('confidential').waitFor();
      await variables.getByLabel('Name').fill('API_KEY');
      await variables.getByLabel('Value').fill('from the page');
      await variables.getByRole('button', { name: 'Store for later' }).click();
      await variables.getByText('not in the release that serves').waitFor();
      await inspect('events-app');

      await openTab(page, 'Overview');
      await section('Events').getByRole('link', { name: 'All events' }).click();
      await page.waitForURL(/\/events\?app=shop/);
      await section('Events').getByText('The secret API_KEY is set').waitFor();
      await page.getByRole('link', { name: 'All events' }).click();
      await inspect('events');

      await page.goto(`${origin}/container-log?name=app@shop&q=ORDER-OF&until=${Date.now()}`);
      await section('Lines').getByText('GET order-of-r1').waitFor();
      await inspect('events-search');
    } finally {
      await browser.close();
    }
    await run('deploy');
    expect((await shop.cluster.entry.http(`${url}environ`, { method: 'POST' })).body).toContain(
      'API_KEY=from the page\n',
    );
  });

  step('keeps the events of a lost host, and gives them back after its reinstallation', async () => {
    // The host with the lowest id also records the events of the cluster.
    const [host] = shop.cluster.hosts.toSorted((a, b) => (a.id < b.id ? -1 : 1));
    if (host === undefined) throw new Error('there is no host');
    await expectSameOnAll();
    const before = (await eventsOn(host)).map(({ id }) => id);
    await host.reinstall();
    await expect.poll(() => textsOf('host-lost'), patiently).toEqual([`${host.name} is lost`]);
    expect((await run('logs', '--grep', 'order')).stderr).toContain(`${host.name}: no logs: the host is not reachable`);
    await host.switchOn();
    await expect.poll(() => textsOf('host-returned'), patiently).toEqual([`${host.name} has returned`]);
    await expectSameOnAll();
    expect((await eventsOn(host)).map(({ id }) => id)).toEqual(expect.arrayContaining(before));
  });
});

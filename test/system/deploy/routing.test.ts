import { appendFileSync, cpSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest';
import type { CertificateView, UsageView } from '../../../src/apps/model/api.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { launch, noBrowser } from '../../web/browser.ts';
import { type Pebble, startPebble } from '../router/pebble.ts';

const obstacle = clusterObstacle() ?? missingPrograms('openssl', 'pebble');
const nginx = 'stellwerk-router/nginx.0';
/** It never gets a certificate, because DNS points to another server. */
const plain = 'http://elsewhere.test/';
const manifestOf = (domains: string) =>
  `http: [${domains}, "*.own.test"]\ninstances: 2\nmemory: 32Mi\nupdate: { watch: 0s }\n`;

let cluster: DeployCluster;
let pebble: Pebble;

async function succeed(...words: string[]): Promise<string> {
  const { code, output } = await cluster.run(words, { cwd: join(cluster.home, 'shop') });
  expect(code, output).toBe(0);
  return output;
}

async function onAllHosts(what: string, holds: (host: Host) => Promise<unknown>): Promise<void> {
  for (const host of cluster.hosts) await cluster.until(`${what} on ${host.name}`, () => holds(host));
}

async function certificateOf(host: Host, name: string): Promise<CertificateView | undefined> {
  return (await host.get<CertificateView[]>('/v1/certificates')).find(({ domain }) => domain === name);
}

describe.skipIf(skipped(obstacle === null, 'routing on three hosts', obstacle ?? ''))('routing on three hosts', () => {
  beforeAll(async () => {
    cluster = new DeployCluster(3);
    const { dir, network } = cluster;
    const ip = network.ipOf(0);
    const target = { ip: cluster.host(3).ip, port: 80 };
    pebble = await startPebble({ dir, ip, within: network.within(0), target, lifeSeconds: 120 });
    // The leader does not trust a private address, and orders after a while. That validation must fail.
    await pebble.resolve('elsewhere.test', ip);
    void cluster.exec(['busybox', 'httpd', '-f', '-p', `${ip}:80`, '-h', mkdtempSync(join(dir, 'empty-'))], {
      cwd: dir,
    });
    const names = `${cluster.host(2).ip} shop.test ui.test\n${ip} elsewhere.test\n`;
    await cluster.start({ acme: pebble.acme, prepare: (host) => writeFileSync(host.path('hosts'), names) });
    cluster.sample('shop', { manifest: manifestOf('shop.test') });
    await succeed('deploy');
  }, 300_000);
  afterAll(async () => {
    pebble?.stop();
    await cluster.stop();
  });

  const step = story();

  step('orders one certificate, serves it on all hosts and then redirects', async () => {
    await onAllHosts(
      'https',
      async (host) => (await host.http('https://shop.test/', { ca: pebble.root })).status === 200,
    );
    await onAllHosts('the redirect', async (host) => {
      const { status, headers } = await host.http('http://shop.test/a?b');
      return status === 308 && headers.location === 'https://shop.test/a?b';
    });
    expect(pebble.counts()).toEqual({ accounts: 1, orders: 1, certificates: 1 });
  });

  step('orders nothing for a name that leads elsewhere, and names both addresses', async () => {
    cluster.sample('shop', { manifest: manifestOf('shop.test, elsewhere.test') });
    const reason = async () => {
      const { problem } = (await certificateOf(cluster.entry, 'elsewhere.test')) ?? {};
      return problem && { text: problem, orders: pebble.counts().orders };
    };
    // The count is taken as soon as there is a reason, because the deployment may outlast the wait for the order.
    const [{ text, orders }] = await Promise.all([cluster.until('the reason', reason), succeed('deploy')]);
    expect(text).toContain(`resolves to ${cluster.network.ipOf(0)}, where another server answers`);
    expect(text).toContain(cluster.host(1).ip);
    expect(orders).toBe(1);
  });

  step('pauses and resumes under load without a reload, and counts no errors', async () => {
    const before = await cluster.routerWorkers();
    const load = cluster.load(plain, 60);
    await succeed('apps', 'pause', 'shop', '--message', 'Back soon');
    await onAllHosts('the page', async (host) => (await host.http(plain)).body.includes('Back soon'));
    await succeed('apps', 'resume', 'shop');
    await onAllHosts('the app', async (host) => (await host.http(plain)).status === 200);
    const usage = await cluster.until('metrics', async () => {
      const { web } = (await cluster.entry.get<UsageView>('/v1/apps/shop/usage?seconds=60&points=1')).processes;
      return Boolean(web?.requestsPerSecond[0]) && web;
    });
    expect(usage.errorsPerSecond).toEqual([0]);
    expect((await load.stop()).failures.filter(({ result }) => result !== 503)).toEqual([]);
    expect(before).toEqual(expect.arrayContaining([...(await cluster.routerWorkers())]));
  });

  step('serves an own certificate on all hosts, and refuses one with another key', async () => {
    const own = selfSigned('DNS:*.own.test');
    const files = { ...own, other: selfSigned('DNS:*.own.test').key };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(cluster.home, name), text);
    expect(await cluster.run(['certificates', 'add', '*.own.test', 'certificate', 'other'])).toMatchObject({
      code: 1,
      output: expect.stringContaining('the key does not belong'),
    });
    await succeed('certificates', 'add', '*.own.test', '../certificate', '../key');
    await onAllHosts('https', (host) => host.http('https://a.own.test/', { ca: own.certificate }));
    expect(readFileSync(cluster.host(2).path('storage/records.json'), 'utf8')).not.toContain(own.key.split('\n')[1]);
  });

  step('publishes the web UI with an ordered certificate, for a list of addresses', async () => {
    const [url, ca] = ['https://ui.test/v1/session', pebble.root];
    expect(await succeed('ui', 'publish', 'ui.test', '--allow', '192.0.2.0/24')).toContain(
      'published at https://ui.test',
    );
    const headers = { 'x-forwarded-for': '192.0.2.1', 'stellwerk-client': '192.0.2.1', 'x-forwarded-proto': 'https' };
    await onAllHosts('the refusal', async (host) => (await host.http(url, { ca, headers })).status === 403);
    await succeed('ui', 'publish', '--allow', 'all');
    await onAllHosts('the login', async (host) => (await host.http(url, { ca })).status === 401);
    expect((await cluster.entry.http('http://ui.test/', { headers })).status).toBe(308);
    expect(await cluster.entry.get('/v1/notify')).toMatchObject({ link: { base: 'https://ui.test' } });
    const { routes } = await cluster.entry.get<{ routes: { method: string; path: string; access: string }[] }>('/v1');
    for (const { method, path } of routes.filter(
      ({ access, path }) => /cluster|open/.test(access) && !/^\/v1\/(log|webhooks\/)/.test(path),
    ))
      expect((await cluster.entry.http(`https://ui.test${path}`, { ca, method })).body, path).toContain(
        'does not offer',
      );
    expect((await cluster.entry.http('https://ui.test/v1/webhooks/shop', { ca, method: 'POST' })).status).toBe(401);
  });

  step.skipIf(noBrowser('a login link'))(
    'logs a browser in by a link, whose session a sibling app can neither use nor replace',
    async () => {
      await succeed('ui', 'publish', 'ui.own.test');
      await succeed('users', 'add', 'vera', '--role', 'view');
      const token = /[0-9a-f]{32,}|[\w-]{40,}/.exec(await succeed('users', 'add', 'mallory'))?.[0];
      const [link = ''] = /https:\S+/.exec(await succeed('ui', 'link', 'vera')) ?? [];
      const router = cluster.hosts.find((host) => host !== cluster.entry)!;
      await onAllHosts(
        'the certificate',
        async (host) => (await host.http('https://ui.own.test/v1', { rejectUnauthorized: false })).status === 401,
      );
      const browser = await launch([`--host-resolver-rules=MAP *.own.test ${router.ip}`, '--no-proxy-server']);
      onTestFinished(() => browser.close());
      const context = await browser.newContext({ ignoreHTTPSErrors: true });
      const [page, sibling] = [await context.newPage(), await context.newPage()];
      const url = 'https://ui.own.test/v1/session';
      await page.goto(link.replace('/#', '/people#'));
      await page.getByRole('button', { name: 'Log in as vera' }).click();
      await page.getByText('Chrome on Linux (this one)').waitFor();
      expect(JSON.stringify(await router.get('/v1/audit'))).toMatch(/"vera"[^}]*\/v1\/login\/link/);

      const login = {
        method: 'POST',
        body: JSON.stringify({ token }),
        headers: { 'content-type': 'application/json' },
      };
      const { headers } = await router.http('https://ui.own.test/v1/login', { ...login, rejectUnauthorized: false });
      const [planted] = headers['set-cookie']![0]!.split(';');
      await sibling.goto('https://a.own.test/');
      for (const cookie of [planted, `\u2000${planted}`, ...[1, 2, 3, 4, 5].map((n) => `big${n}=${'x'.repeat(4000)}`)])
        await sibling.evaluate(`document.cookie = '${cookie}; Domain=own.test; Path=/v1; Secure'`);
      await sibling.evaluate(
        `fetch('https://ui.own.test/v1/logout', { method: 'POST', mode: 'no-cors', credentials: 'include' }).catch(() => {})`,
      );
      const [read] = await Promise.all([sibling.waitForResponse(url), sibling.evaluate(`location = '${url}'`)]);
      expect(read.status()).toBe(401);
      const second = await context.newPage();
      await Promise.all([second.waitForResponse('**/v1/login'), second.goto(`https://ui.own.test/#token=${token}`)]);
      expect(await page.evaluate(`fetch('${url}').then((reply) => reply.json())`)).toMatchObject({ name: 'vera' });

      expect(await succeed('users', 'sessions')).toMatch(/^vera +\w+ +Chrome on Linux/m);
      expect(await succeed('users', 'logout', 'vera')).toContain('Ended 1 session');
      await page.getByText('Your session has ended').waitFor();
      await succeed('ui', 'publish', '--off');
    },
  );

  step('renews a certificate of two minutes while the app is paused', async () => {
    await succeed('apps', 'pause', 'shop');
    const end = (await certificateOf(cluster.entry, 'shop.test'))?.notAfter ?? Number.NaN;
    expect(end).toBeGreaterThan(0);
    await sleep(Math.max(0, end + 1_000 - Date.now()));
    await onAllHosts('https', (host) => host.http('https://shop.test/', { ca: pebble.root }));
    await succeed('apps', 'resume', 'shop');
    await onAllHosts('the app', async (host) => (await host.http(plain)).status === 200);
  });

  step('keeps serving with a broken template, and refuses no connection when nginx is killed under load', async () => {
    const host = cluster.host(1);
    const folder = 'templates/stellwerk/router';
    cpSync(join(packageRoot(), folder), host.path('config', folder), { recursive: true });
    appendFileSync(host.path('config', folder, 'nginx.conf.hbs'), 'nonsense on;\n');
    await cluster.until('the error', async () => (await cluster.run(['status'])).output.includes('"nonsense"'), {
      intervalMs: 1_000,
    });
    const load = cluster.load(plain, 100, [host]);
    await cluster.until('load', async () => load.report.sent > 20);
    const pid = await host.pidOf(nginx);
    process.kill(pid, 'SIGKILL');
    await cluster.until('another nginx', async () => (await host.pidOf(nginx)) !== pid);
    expect((await host.http(plain)).status).toBe(200);
    // Only the connections that the killed process had are lost.
    expect((await load.stop()).failures.filter(({ result }) => !/^(ECONNRESET|EPIPE)$/.test(`${result}`))).toEqual([]);
  });
});

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough } from '../../support/thorough.ts';

const obstacle = clusterObstacle();
const common = 'tls: off\nmemory: 32Mi\nupdate: {watch: 0s}\n';

let cluster: DeployCluster;

async function succeed(app: string, ...words: string[]): Promise<void> {
  const { code, output } = await cluster.run(words, { cwd: join(cluster.home, app) });
  expect(code, output).toBe(0);
}

async function instanceAt(host: Host, app: string, cookie = ''): Promise<unknown> {
  return (await host.http(`http://${app}.test/`, { headers: { cookie } })).headers['x-instance'];
}

async function untilAnswering(host: Host, app: string, count: number): Promise<void> {
  const found = new Set<unknown>();
  await cluster.until(`${count} instances of ${app}`, async () => {
    // After a pause, a POST has a connection of its own.
    const { status, headers } = await host.http(`http://${app}.test/`, { method: 'POST' });
    return status === 200 && found.add(headers['x-instance']).size === count;
  });
}

async function runsOfShop(): Promise<readonly string[]> {
  const all = await Promise.all(cluster.hosts.map((host) => host.running()));
  return all.flatMap((each) => [...each].map(String)).filter((run) => run.includes('shop/'));
}

async function expectOneToSurvive(host: Host): Promise<void> {
  await untilAnswering(host, 'shop', 2);
  for (let count = 0; count < 10; count++) expect((await host.http('http://shop.test/stale')).status).toBe(200);
  const before = await runsOfShop();
  expect(before).toHaveLength(2);
  expect((await host.http('http://shop.test/exit')).status).toBe(502);
  for (let count = 0; count < 4; count++) expect((await host.http('http://shop.test/')).status).toBe(200);
  await untilAnswering(host, 'shop', 2);
  expect((await runsOfShop()).filter((run) => before.includes(run))).toHaveLength(1);
}

describe.skipIf(skipped(obstacle === null, 'repeated requests', obstacle ?? ''))('the choice of an instance', () => {
  beforeAll(async () => {
    cluster = new DeployCluster(2);
    await cluster.start();
    cluster.sample('shop', { manifest: `http: shop.test\ninstances: 2\n${common}` });
    cluster.sample('chat', { manifest: `http: chat.test\nsticky: true\ninstances: 4\n${common}` });
    await Promise.all(['shop', 'chat'].map((app) => succeed(app, 'deploy')));
  }, 300_000);
  afterAll(() => cluster.stop());

  const step = story();

  step('is the same for a cookie on all hosts, and changes only for the clients of a failed instance', async () => {
    for (const host of cluster.hosts) await untilAnswering(host, 'chat', 4);
    const cookies = Array.from({ length: 64 }, (_, index) => `stellwerk_route=${`${index}`.padStart(32, '0')}`);
    const choices = (host: Host) => Promise.all(cookies.map((cookie) => instanceAt(host, 'chat', cookie)));
    const before = await choices(cluster.host(1));
    expect(new Set(before).size).toBe(4);
    expect(await choices(cluster.host(2))).toEqual(before);
    await cluster.host(1).http('http://chat.test/exit', { headers: { cookie: cookies[0] } });
    for (const after of await Promise.all(cluster.hosts.map(choices))) {
      expect(after).not.toContain(undefined);
      expect(after.filter((name, index) => name !== before[index] && before[index] !== before[0])).toEqual([]);
    }
  });

  step('spares one of two instances on two hosts from a request that ends the program', async () => {
    await expectOneToSurvive(cluster.host(1));
  });

  step('loses no GET on a kept connection when the other host is switched off', async () => {
    const [host, lost] = [cluster.host(1), cluster.host(2)];
    const load = cluster.load('http://shop.test/', 200, [host]);
    await cluster.until('load', async () => load.report.sent > 100);
    await lost.switchOff();
    const { sent } = load.report;
    // The high rate uses all kept connections. A lower one covers the time until the host counts as lost.
    const lasting = cluster.load('http://shop.test/', 30, [host]);
    await cluster.until('more load', async () => load.report.sent > sent + (isThorough ? 3_000 : 400));
    const early = await load.stop();
    await cluster.until('45 s of load', async () => lasting.report.sent > 1_350);
    for (const { failures } of [early, await lasting.stop()])
      expect(failures.filter(({ method }) => method === 'GET')).toEqual([]);
    await lost.switchOn();
    await untilAnswering(lost, 'shop', 2);
    await cluster.leader();
  });

  step('spares one of two instances on one host, through either router', async () => {
    await succeed('shop', 'hosts', 'drain', cluster.host(2).name);
    await cluster.until(
      'an empty host',
      async () => ![...(await cluster.host(2).running()).keys()].join().includes('shop/'),
    );
    for (const host of cluster.hosts) await expectOneToSurvive(host);
  });
});

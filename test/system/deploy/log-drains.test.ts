import { randomBytes } from 'node:crypto';
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, describe, expect, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { recordsFileName } from '../../../src/apps/model/records-files.ts';
import { agentClient } from '../../../src/client/agent.ts';
import type { DrainsAnswer } from '../../../src/features/log-drains/api.ts';
import { collector, noCollector, rsyslog } from '../../agent/log-drains/receivers.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { deployedShop, patiently, url } from './deployed-shop.ts';

const what = 'log drains';
const obstacle = clusterObstacle() ?? missingPrograms('rsyslogd', 'openssl');
const manifest = 'instances: 2\nmemory: 32Mi\ncheck: /health\ntls: off\nupdate: { watch: 0s }\n';

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 300_000 }, () => {
  const tokens = { viewer: randomBytes(20).toString('hex'), deployer: randomBytes(20).toString('hex') };
  const shop = deployedShop({
    hosts: 2,
    first: { manifest },
    prepare: (host) =>
      appendFileSync(host.path('config/tokens'), `vera view ${tokens.viewer}\ndan act ${tokens.deployer}\n`),
  });
  let syslog: Awaited<ReturnType<typeof rsyslog>>;
  afterAll(() => syslog?.kill());

  /** Of this process in the network of the hosts. */
  const ownIp = () => shop.cluster.network.ipOf(154);
  const drains = (...words: readonly string[]) => shop.cluster.run(['log-drains', ...words]);
  const visit = (id: string) =>
    Promise.all(shop.cluster.hosts.map((host) => host.http(`${url}?id=${id}-${host.name}`)));
  const linesWith = (id: string) => syslog.lines().filter((line) => line.includes(`${id}-web`));
  /** Each of two visits leaves a line of output and one of the router. */
  const arrives = (id: string) => expect.poll(() => linesWith(id).length, patiently).toBe(4);
  const progress = async () =>
    (await shop.cluster.entry.get<DrainsAnswer>('/v1/log-drains')).drains[0]?.hosts.map((host) => host.progress) ?? [];
  const requestLogs = () => shop.cluster.hosts.flatMap((host) => readdirSync(host.path('data/state/router/log')));
  const step = story();

  step('stores a drain only if its test line arrives', async () => {
    await visit('earlier');
    syslog = await rsyslog(shop.cluster.dir, ownIp());
    await syslog.start();
    expect(await drains('add', syslog.url)).toMatchObject({ code: 1, output: expect.stringContaining('self-signed') });
    expect(await drains('add', 'udp://logs.test')).toMatchObject({ code: 2 });
    expect((await succeed(drains('list'))).stdout).toContain('no log drain');
    const words = ['add', syslog.url, '--ca-file', syslog.caFile, '--app', 'shop', '--app', 'blog'];
    expect((await succeed(drains(...words))).stdout).toMatch(/syslog is stored.*shop, blog\.\nThere is no app blog/);
    expect(await drains(...words)).toMatchObject({ code: 1, output: expect.stringContaining('--name syslog') });
  });

  step('sends the output and the requests of all hosts', async () => {
    await visit('first');
    await arrives('first');
    expect(linesWith('first').filter((line) => /^web\d shop web\.\d\/r1 output GET first/.test(line))).toHaveLength(2);
    for (const host of ['web1', 'web2'])
      expect(linesWith('first')).toContainEqual(expect.stringMatching(`^${host} shop web request 200 .*first-${host}`));
    expect(linesWith('earlier')).toEqual([]);
    expect((await succeed(drains('list'))).stdout).toMatch(/web1 +[1-9]\d* +0 +0\n +web2 +[1-9]\d* +0 +0\n/);
  });

  step('lets only administrators change it', async () => {
    for (const token of Object.values(tokens)) {
      const client = agentClient(`http://${shop.cluster.entry.addr}`, token);
      expect((await client.post('/v1/log-drains', { name: 'syslog', remove: true })).status).toBe(403);
      const { status, value } = await client.get('/v1/log-drains');
      expect(status).toBe(200);
      expect(JSON.stringify(value)).not.toContain('sealed');
    }
  });

  step('continues after an outage of the receiver and a restart of an agent, without repeating lines', async () => {
    await syslog.kill();
    await visit('second');
    await expect
      .poll(async () => (await progress()).map((each) => each?.error), patiently)
      .toEqual(Array(2).fill(expect.stringContaining('ECONNREFUSED')));
    await shop.cluster.host(2).kill('agent', 'SIGTERM');
    await visit('third');
    await shop.cluster.host(2).start('agent');
    await syslog.start();
    for (const id of ['third', 'second', 'first']) await arrives(id);
  });

  step.skipIf(noCollector())('also sends by OTLP, and stores no credential in the clear', async () => {
    const otlp = await collector(shop.cluster.dir, ownIp());
    onTestFinished(otlp.kill);
    await otlp.start();
    await succeed(drains('add', otlp.url, '--header', 'X-Key: marked-secret', '--no-requests'));
    await visit('both');
    await arrives('both');
    const line = expect.objectContaining({
      'service.name': 'shop',
      'service.version': 'r1',
      'stellwerk.log': 'output',
    });
    await expect
      .poll(() => otlp.lines().filter(({ text }) => text?.includes('both-')), patiently)
      .toEqual([line, line]);
    for (const host of shop.cluster.hosts)
      expect(readFileSync(host.path('storage', recordsFileName), 'utf8') + host.log('agent')).not.toContain(
        'marked-secret',
      );
    await succeed(drains('remove', 'otlp'));
  });

  step('sends the waiting requests of a removed app', async () => {
    await syslog.kill();
    await visit('last');
    await succeed(shop.cluster.run(['apps', 'remove', 'shop', '--yes']));
    await expect.poll(requestLogs, patiently).not.toContain('shop.log');
    await syslog.start();
    await arrives('last');
    expect(await progress()).toMatchObject([{ loss: null }, { loss: null }]);
  });

  step('reports lines whose file is deleted during an outage, until the drain is removed', async () => {
    await syslog.kill();
    const file = shop.cluster.entry.path('log/stdio/app@shop/report-r1-1.0.log');
    writeFileSync(file, `${new Date().toISOString()} unsent\n`.repeat(7));
    await expect.poll(async () => (await progress())[0]?.waiting, patiently).toBe(7);
    rmSync(file);
    const losses = async () =>
      (await shop.cluster.entry.get<{ problems: Problem[] }>('/v1/problems')).problems
        .filter(({ kind }) => kind === 'log-lines-lost')
        .map(({ host, message }) => `${host}: ${message}`);
    await expect.poll(losses, patiently).toEqual([expect.stringMatching(/^web1: .* has lost 7 lines/)]);
    await succeed(drains('remove', 'syslog'));
    await expect.poll(losses, patiently).toEqual([]);
    const positions = () => shop.cluster.hosts.flatMap((host) => readdirSync(host.path('storage/log-drains')));
    await expect.poll(positions, patiently).toEqual([]);
    await expect.poll(requestLogs, patiently).toEqual([]);
  });
});

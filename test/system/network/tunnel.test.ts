import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { Overview } from '../../../src/agent/overview/api.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { findProgram } from '../../../src/base/find-program.ts';
import type { DoorTable } from '../../../src/lithos/doors/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { DeployCluster, tunnelObstacle } from '../../support/cluster/deploy-cluster.ts';
import { endProgram } from '../../support/cluster/machine.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const obstacle = tunnelObstacle() ?? hostsObstacle('tcpdump');
const secret = 'a-secret-of-the-app';
const manifest = 'http: shop.test\ninstances: 3\ntls: off\nmemory: 32Mi\nupdate: {watch: 0s}\n';

let cluster: DeployCluster;
let captures = 0;

const run = (...words: string[]) => succeed(cluster.run(words, { cwd: join(cluster.home, 'shop') }));
const tableOf = (host: AppHost): DoorTable => JSON.parse(readFileSync(host.path('run/doors.json'), 'utf8')).table;

async function untilAllAnswer(host: AppHost, count = 3, headers = {}): Promise<void> {
  const found = new Set<unknown>();
  await cluster.until(`${count} instances through ${host.name}`, async () => {
    // After a pause, a POST has a connection of its own.
    const answer = await host.http(`http://shop.test/headers?${secret}`, { method: 'POST', headers });
    return answer.status === 200 && found.add(answer.headers['x-instance']).size === count;
  });
}

/** What the host sends and receives while `work` runs, apart from the traffic of the test itself. */
async function captured(host: AppHost, work: () => Promise<unknown>): Promise<Buffer> {
  const [name, filter] = [`capture-${captures++}`, `not host ${cluster.network.prefix}.254`];
  const file = host.path(`${name}.pcap`);
  const tcpdump = host.spawn(name, ['tcpdump', '-Z', 'root', '--immediate-mode', '-Ui', 'eth0', '-w', file, filter]);
  await cluster.until('tcpdump', () => host.log(name).includes('listening on'));
  await work();
  const { size } = statSync(file);
  await cluster.until('a later packet', () => statSync(file).size > size);
  await endProgram(tcpdump, 'SIGTERM');
  return readFileSync(file);
}

async function untilClosed(hosts: readonly AppHost[]): Promise<void> {
  await cluster.until('closed doors', () =>
    hosts.map(tableOf).every(({ closed = [], tunnel }) => tunnel && closed.length === hosts.length - 1),
  );
}

async function reachesDoor(from: AppHost, to: AppHost): Promise<boolean> {
  const port = tableOf(from).doors[0]?.port;
  return (await from.exec(['busybox', 'wget', '-qO-', `http://${to.ip}:${port}/`])).code === 0;
}

/** Only in one direction. */
async function whileTunnelIsBlocked(host: AppHost, work: () => Promise<unknown>): Promise<void> {
  const chain = 'chain in { type filter hook prerouting priority -300; udp dport 8384 drop; }';
  cluster.network.run(host.number, ['nft', '-f', '-'], `table inet blocked {\n${chain}\n}\n`);
  await work().finally(() => cluster.network.run(host.number, ['nft', 'delete table inet blocked']));
}

const instancesOf = async () => (await cluster.app('shop')).processes.flatMap(({ instances }) => instances);
const readinessOf = async (host: AppHost) => (await host.http('http://any.test/.well-known/stellwerk/ready')).status;

const peersOf = async (host: AppHost) => (await host.exec(['wg', 'show', 'stellwerk0', 'peers'])).stdout;

describe.skipIf(skipped(obstacle === null, 'the tunnel', obstacle ?? ''))('the tunnel between hosts', () => {
  beforeAll(async () => {
    cluster = new DeployCluster(3);
    for (const { number } of cluster.hosts)
      cluster.network.ip(number, `route add default via ${cluster.network.ipOf(0)}`);
    // This kernel may lack AppArmor, so a script refuses what the profile of Ubuntu 25.04 does.
    const refusal = `case $1:$3 in syncconf:/etc/wireguard/*) ;; syncconf:*) echo 'fopen: Permission denied' >&2; exit 1 ;; esac`;
    ensureText(join(cluster.home, 'bin/wg'), `#!/bin/sh\n${refusal}\nexec ${findProgram('wg')} "$@"\n`, 0o755);
    cluster.host('web2').env.PATH = `${join(cluster.home, 'bin')}:${process.env.PATH}`;
    await cluster.start();
    cluster.sample('shop', { manifest });
    await run('deploy');
  }, 300_000);
  afterAll(() => cluster.stop());

  const step = story();

  step('replaces clear text host by host without a failed request, and closes the doors', async () => {
    const [first, second] = [cluster.host(1), cluster.host(2)];
    expect((await captured(first, () => untilAllAnswer(first))).includes(secret)).toBe(true);
    expect(await reachesDoor(first, second)).toBe(true);
    const load = cluster.load('http://shop.test/?ms=100', 60);
    for (const host of cluster.hosts) {
      await host.addTunnel();
      await untilClosed(cluster.hosts.slice(0, host.number));
    }
    const { sent } = load.report;
    await cluster.until('more load', () => load.report.sent > sent + 60);
    expect((await load.stop()).failures).toEqual([]);
    expect((await captured(first, () => untilAllAnswer(first))).includes(secret)).toBe(false);
    expect(await reachesDoor(first, second)).toBe(false);
  });

  step('leads to nothing but doors', async () => {
    const address = tableOf(cluster.host(2)).tunnel?.address;
    const { code, output } = await cluster.host(1).exec(['busybox', 'wget', '-O-', `http://${address}:80/`]);
    expect([code, output]).toEqual([1, expect.stringContaining('refused')]);
  });

  step('carries large requests and downloads of a host with an MTU of 1400', async () => {
    const host = cluster.host(1);
    cluster.network.setMtu(1, 1400);
    const pid = await host.pidOf([...(await host.running()).keys()].find((name) => name.startsWith('app@shop'))!);
    const inside = (...words: string[]) => cluster.exec(['nsenter', `--target=${pid}`, '--net', ...words]);
    await cluster.untilPasses('the new MTU', async () => {
      expect((await inside('ip', 'link', 'show', 'eth0')).stdout).toContain('mtu 1400');
      expect((await inside('ip', 'route', 'show', 'default')).stdout).toContain('mtu 1328');
    });
    for (const each of cluster.hosts) await untilAllAnswer(each, 3, { 'x-large': 'x'.repeat(7_000) });

    cluster.network.ip(0, 'address add 203.0.113.9/32 dev eth0');
    const serve = "require('http').createServer((_, to) => to.end(Buffer.alloc(2e6))).listen(80, '203.0.113.9')";
    void cluster.exec([process.execPath, '-e', serve], { input: null });
    // Without its own limits, only the clamp of the host keeps the segments small enough.
    await succeed(inside('ip', 'link', 'set', 'eth0', 'mtu', '1500'));
    await succeed(inside('ip', 'route', 'replace', 'default', 'via', '10.82.0.1'));
    const download = 'timeout 20 busybox wget -qO- http://203.0.113.9/ | wc -c';
    await cluster.until('a download', async () => Number((await inside('sh', '-c', download)).stdout) === 2e6);
  });

  step('sends nothing in clear text while its interface is missing, and configures the next one', async () => {
    const host = cluster.host(1);
    const during = await captured(host, async () => {
      await host.killWireGuard();
      await host.exec(['ip', 'link', 'delete', 'stellwerk0']);
      await host.exec(['timeout', '2', 'busybox', 'wget', '-O-', 'http://10.83.0.1:20000/']);
      await host.startWireGuard();
      await untilAllAnswer(host);
    });
    expect([during.includes(secret), during.includes(Buffer.of(10, 83, 0, 1))]).toEqual([false, false]);
  });

  step('keeps working without agents and trees, and when they return', async () => {
    await Promise.all(cluster.hosts.map((host) => host.kill('agent')));
    await Promise.all(cluster.hosts.map((host) => host.kill('tree')));
    await untilAllAnswer(cluster.host(2));
    const load = cluster.load('http://shop.test/', 30);
    await Promise.all(cluster.hosts.map((host) => host.startDaemons()));
    await cluster.leader();
    expect((await load.stop()).failures).toEqual([]);
  });

  step('keeps the instances of a host whose agent and tree are down, and says so', async () => {
    const [asked, silent] = [cluster.host(1), cluster.host(3)];
    const before = (await instancesOf()).map(({ container, since }) => ({ container, since, state: 'ready' }));
    await silent.kill('agent');
    await silent.kill('tree');
    await cluster.until('the verdict of the leader', async () =>
      JSON.stringify(await asked.get('/v1/schedule')).includes('"presence":"serving"'),
    );
    await cluster.untilPasses('the problem', async () => {
      const { problems } = await asked.get<Overview>('/v1/overview');
      expect(problems.filter(({ host }) => host === silent.name)).toMatchObject([{ kind: 'agent-down' }]);
    });
    await untilAllAnswer(asked);
    await silent.startDaemons();
    expect(await instancesOf()).toMatchObject(before);
  });

  step('is avoided by all doors while it is blocked', async () => {
    await whileTunnelIsBlocked(cluster.host(2), async () => {
      for (const host of cluster.hosts) {
        const count = host.number === 2 ? 2 : 1;
        await cluster.until('the tests', async () => (await host.tree.status()).paths?.unreachable?.length === count);
        const posts = Array.from({ length: 6 }, () => host.http('http://shop.test/', { method: 'POST' }));
        expect((await Promise.all(posts)).map(({ status }) => status)).toEqual(posts.map(() => 200));
      }
    });
    await untilAllAnswer(cluster.host(2));
  });

  step('returns after a boot without the agent, and the router is ready only while it reaches the app', async () => {
    await run('scale', 'web=1');
    const [{ host: home = '' } = {}] = await instancesOf();
    const host = cluster.host(home === cluster.host(2).name ? 3 : 2);
    await cluster.until('the table on disk', () => {
      const { doors }: DoorTable = JSON.parse(readFileSync(host.path('lithos/processes/.doors.json'), 'utf8'));
      return Object.keys(doors[0]?.remote ?? {}).length === 1;
    });
    await host.switchOff();
    await whileTunnelIsBlocked(host, async () => {
      await host.boot();
      await host.start('tree');
      await cluster.until('the refusal', async () => (await readinessOf(host)) === 503);
    });
    await cluster.until('the readiness', async () => (await readinessOf(host)) === 200);
    await untilAllAnswer(host, 1);
    await host.start('agent');
    await cluster.leader();
  });

  step('revokes the key of a forgotten host', async () => {
    const [host, leaving] = [cluster.host(1), cluster.host(3)];
    const key = (await leaving.tree.status()).tunnel?.key ?? 'no key';
    expect(await peersOf(host)).toContain(key);
    await leaving.kill('agent', 'SIGTERM');
    await cluster.untilPasses('the removal', () => run('hosts', 'remove', leaving.name));
    await cluster.until('the revocation', async () => !(await peersOf(host)).includes(key));
    expect((await peersOf(host)).trim()).toBe((await cluster.host(2).tree.status()).tunnel?.key);
  });
});

import { existsSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import type { IngressView } from '../../../src/features/ingress/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { ask } from '../../support/cluster/request.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { startKnot } from '../router/knot.ts';

const obstacle = clusterObstacle() ?? hostsObstacle('keepalived', 'knotd', 'nft', 'curl', 'pgrep');

describe.skipIf(skipped(obstacle === null, 'ingress', obstacle ?? ''))('visitors of three hosts', () => {
  const [url, ip6] = ['http://shop.apps.test/', 'fd57::80'];
  let cluster: DeployCluster;
  let knot: Awaited<ReturnType<typeof startKnot>>;
  let ip: string;

  const ingress = (verb: string, ...words: string[]) => cluster.run(['ingress', verb, ...words]);
  const holders = (address = ip) =>
    cluster.hosts.filter(
      ({ number, isOn }) => isOn && cluster.network.run(number, ['ip', '-o', 'address', 'show', 'to', address]) !== '',
    );
  const holder = async (address = ip) =>
    (
      await cluster.until(`one host with ${address}`, () => holders(address).length === 1 && holders(address))
    )[0] as AppHost;
  const served = () => cluster.until('an answer', async () => (await ask(ip, url, { timeout: 1_000 })).status === 200);
  const listed = async (name = 'shop.apps.test') => (await knot.resolver.resolve4(name)).sort();
  const ipsOf = (hosts: readonly AppHost[]) => hosts.map((host) => host.ip);
  const calls = () =>
    readFileSync(`${cluster.dir}/calls`, 'utf8')
      .split('\n')
      .filter((line) => line.endsWith(ip));
  const writeHook = (host: AppHost, text = `echo ${host.name} "$1" >> ${cluster.dir}/calls`) =>
    ensureText(host.path('lithos/floating/hook'), `#!/bin/sh\n${text}\n`, 0o755);
  const problems = async () => (await cluster.entry.overview()).problems.map(({ kind }) => kind);
  /** Like the firewall of a provider, it admits replies. */
  const dropVrrp = ({ number }: AppHost) =>
    cluster.network.run(
      number,
      ['nft', '-f', '-'],
      'table inet cloud { chain in { type filter hook input priority 0; ct state established accept; meta l4proto 112 drop; }; }',
    );
  const admitVrrp = ({ number }: AppHost) => cluster.network.run(number, ['nft', 'delete table inet cloud']);

  beforeAll(async () => {
    cluster = new DeployCluster(3);
    ip = cluster.network.ipOf(80);
    for (const number of [0, 1, 2, 3]) cluster.network.ip(number, `address add fd57::1${number}/64 dev eth0 nodad`);
    const records = `www 3600 A ${cluster.host(1).ip}\nwww 3600 TXT other\nold 77 A 10.9.9.9\n`;
    knot = await startKnot(cluster.dir, { ip: cluster.network.ipOf(154), records });
    await cluster.start();
    for (const host of cluster.hosts) dropVrrp(host);
  });

  afterAll(async () => {
    knot?.stop();
    await cluster?.stop();
  });

  const step = story();

  step(
    'refuses the address of a host, of another machine behind a firewall, and one that nothing routes to the hosts',
    async () => {
      const reject =
        'table ip own { chain in { type filter hook input priority 0; tcp dport 80 reject with icmp type admin-prohibited; }; }';
      cluster.network.run(0, ['nft', '-f', '-'], reject);
      const [own, taken, routed] = await Promise.all(
        [cluster.host(2).ip, cluster.network.ipOf(0), '192.0.2.80'].map((each) => ingress('address', each)),
      );
      expect(own).toMatchObject({ code: 1, stderr: expect.stringContaining('is an address of web2') });
      expect(taken).toMatchObject({ code: 1, stderr: expect.stringContaining('another machine answers') });
      expect(routed).toMatchObject({ code: 1, stderr: expect.stringContaining('needs the hook') });
    },
  );

  step('refuses an address while a firewall drops VRRP, also when repeated, and calls no hook', async () => {
    for (const host of cluster.hosts) writeHook(host);
    for (const _ of [1, 2]) {
      const { code, stderr } = await ingress('address', ip);
      expect([code, stderr]).toEqual([1, expect.stringMatching(/VRRP does not pass from web.*DNS that follows/s)]);
      expect(stderr.match(/from web\d to web\d/g)).toHaveLength(3);
    }
    expect([holders(), existsSync(`${cluster.dir}/calls`)]).toEqual([[], false]);
    for (const host of cluster.hosts) admitVrrp(host);
  });

  step('gives an address of each family to one host, before there is an app', async () => {
    const [four, six] = await Promise.all([ip, ip6].map((each) => succeed(ingress('address', each))));
    expect(four?.stdout).toContain(`${(await holder()).name} has ${ip}.`);
    expect(six?.stdout).toContain(`${(await holder(ip6)).name} has ${ip6}.`);
    await expect.poll(() => calls().at(-1)).toBe(`${holders()[0]?.name} ${ip}`);
  });

  step('keeps the address although a removed host announces it, and reports that host', async () => {
    // Among equal priorities, VRRP prefers the highest address.
    const [removed, rest] = [cluster.host(3), [cluster.host(1), cluster.host(2)]];
    const ownHolders = () => holders().filter((host) => host !== removed);
    await removed.kill('agent');
    await cluster.leader();
    const { stdout } = await succeed(cluster.run(['hosts', 'remove', removed.name, '--force']));
    expect(stdout).toMatch(new RegExp(`${ip}.*\nIf its hook has credentials`));
    await cluster.until('two holders', () => holders().includes(removed) && ownHolders().length === 1);
    const kept = ownHolders();
    const seen = new Set<string>();
    await cluster.until('the problem', async () => {
      seen.add(ipsOf(ownHolders()).join());
      return (await problems()).includes('address-stranger');
    });
    expect([...seen]).toEqual(ipsOf(kept));
    expect((await ingress('list')).stdout).toContain(`${ip} is also announced by ${removed.ip}`);
    // keepalived can postpone the holder's own advertisement at each one that it ignores.
    const counter = `table ip count { chain in { type filter hook input priority 0; ip saddr ${kept[0]?.ip} ip protocol 112 counter; }; }`;
    const { number } = rest.find((host) => host !== kept[0]) as AppHost;
    cluster.network.run(number, ['nft', '-f', '-'], counter);
    await cluster.until('12 advertisements of the holder', () => {
      seen.add(ipsOf(ownHolders()).join());
      return Number(/packets (\d+)/.exec(cluster.network.run(number, ['nft', 'list table ip count']))?.[1]) >= 12;
    });
    expect([...seen]).toEqual(ipsOf(kept));
    await removed.start('agent');
    await cluster.until('the end of the problem', async () => !(await problems()).includes('address-stranger'));
    expect(holders()).toEqual(kept);
  });

  step('keeps a later router out for as long as it does not hear the others', async () => {
    const [later, kept] = [cluster.host(3), holders()];
    const hasKeepalived = () => existsSync(later.path('run/floating/vrrp.pid'));
    const callsOfLater = () => calls().filter((line) => line.startsWith(later.name)).length;
    const before = callsOfLater();
    // This rule admits no replies, because the host has sent advertisements shortly before.
    cluster.network.run(
      later.number,
      ['nft', '-f', '-'],
      'table inet cloud { chain in { type filter hook input priority 0; meta l4proto 112 drop; }; }',
    );
    await succeed(cluster.run(['hosts', 'remove', '--undo', later.name]));
    await cluster.until('the problem', async () => (await problems()).includes('address-obstacle'));
    expect((await ingress('list')).stdout).toMatch(/web3: .*VRRP does not pass from web1 to web3, from web2 to web3/);
    expect([holders(), hasKeepalived(), callsOfLater()]).toEqual([kept, false, before]);
    admitVrrp(later);
    await cluster.until('its keepalived', hasKeepalived);
    await cluster.until('the end of the problem', async () => !(await problems()).includes('address-obstacle'));
  });

  step('serves an app at both addresses', async () => {
    await succeed(cluster.run(['deploy'], { cwd: cluster.sample('shop', { manifest: 'instances: 3\ntls: off\n' }) }));
    await served();
    await holder(ip6);
    await succeed(cluster.exec(['curl', '-fsS', '-H', 'Host: shop.apps.test', `http://[${ip6}]/`]));
  });

  step('puts the routers into DNS, and leaves other records alone', async () => {
    const input = `RFC2136_NAMESERVER=${knot.addr}\nRFC2136_TSIG_KEY=acme\nRFC2136_TSIG_SECRET=${knot.secret}\n`;
    const dns = (...words: string[]) => cluster.run(['ingress', 'dns', 'rfc2136', '--ttl', '3s', ...words], { input });
    const serial = await knot.serial();
    const [first, ...others] = ipsOf(cluster.hosts);
    const planned = await succeed(dns('--plan', 'www.test', 'old.test'));
    expect(planned.stderr).toContain('No app of this site has the domain old.test');
    expect(planned.stdout).toBe(
      `www.test: add ${others.join(', ')}; keep ${first}\nold.test: add ${first}, ${others.join(', ')}; leave alone 10.9.9.9\nNothing was changed.\n`,
    );
    expect(await dns('shop.example.com')).toMatchObject({ code: 1 });
    expect(await knot.serial()).toBe(serial);
    await succeed(dns());
    expect(await listed()).toEqual(ipsOf(cluster.hosts));
  });

  step('moves the address off a drained host, and waits until DNS has forgotten it', async () => {
    const drained = await holder();
    const { stdout } = await succeed(cluster.run(['hosts', 'drain', drained.name]));
    expect(await listed()).toEqual(ipsOf(cluster.hosts.filter((host) => host !== drained)));
    expect([...holders(), ...holders(ip6)]).not.toContain(drained);
    expect(stdout).toMatch(new RegExp(`^(?:${ip6} .*\n)?${ip} has moved to web`));
    expect((await cluster.entry.get<IngressView>('/v1/ingress')).dns?.cachedMs[drained.name]).toBe(0);
    const successor = await holder();
    await expect.poll(() => calls().at(-1)).toBe(`${successor.name} ${ip}`);
    await succeed(cluster.run(['hosts', 'undrain', drained.name]));
    await expect.poll(() => listed()).toEqual(ipsOf(cluster.hosts));
    expect(holders()).toEqual([successor]);
  });

  step('keeps keepalived across a restart of the tree, and replaces one that was killed', async () => {
    const host = await holder();
    const pid = () => readFileSync(host.path('run/floating/vrrp.pid'), 'utf8').trim();
    const before = pid();
    await host.kill('tree');
    await host.start('tree');
    expect([pid(), holders()]).toEqual([before, [host]]);
    for (const each of cluster.hosts) writeHook(each, 'echo the token has expired; exit 7');
    await succeed(host.exec(['pkill', '-KILL', '-x', 'keepalived']));
    await cluster.until('another keepalived', () => pid() !== before);
    await served();
  });

  step('reports a hook that fails, and repeats it', async () => {
    await cluster.until('the problem', async () => (await problems()).includes('address-hook'));
    const { code, stdout } = await ingress('list');
    expect([code, stdout]).toEqual([1, expect.stringContaining('The hook fails: exit code 7')]);
    for (const each of cluster.hosts) writeHook(each);
    await cluster.until('its end', async () => !(await problems()).includes('address-hook'));
  });

  step('moves the address after a power cut without any agent, and DNS follows when there is a leader', async () => {
    const lost = await holder();
    const rest = cluster.hosts.filter((host) => host !== lost);
    await Promise.all(cluster.hosts.map((host) => host.kill('agent')));
    await lost.switchOff();
    await served();
    const successor = await holder();
    await expect.poll(() => calls().at(-1)).toBe(`${successor.name} ${ip}`);
    await Promise.all(rest.map((host) => host.start('agent')));
    await cluster.leader();
    await expect.poll(() => listed()).toEqual(ipsOf(rest));
  });

  step('takes a returning host back into DNS, and leaves the address where it is', async () => {
    const host = await holder();
    await cluster.hosts.find(({ isOn }) => !isOn)?.switchOn();
    await expect.poll(() => listed()).toEqual(ipsOf(cluster.hosts));
    expect(holders()).toEqual([host]);
  });

  step('takes a removed address off the hosts, and names one that cannot know it', async () => {
    const [kept, silent] = [await holder(ip6), cluster.hosts.find((host) => host !== holders()[0]) as AppHost];
    await silent.kill('agent');
    await cluster.leader();
    const { code, stdout } = await ingress('address', ip, '--remove');
    expect([code, stdout]).toEqual([4, expect.stringContaining(`${silent.name} can have or take it`)]);
    await silent.start('agent');
    await expect.poll(() => holders().length).toBe(0);
    expect(holders(ip6)).toEqual([kept]);
  });
});

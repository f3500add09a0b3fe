import { closeSync, openSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { testFrom } from '../../../src/lithos/paths/guests.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import type { Host } from '../../support/cluster/host.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const obstacle = clusterObstacle() ?? missingPrograms('nft');

describe.skipIf(skipped(obstacle === null, 'the path tests', obstacle ?? ''))('hosts without any app', () => {
  let cluster: DeployCluster;

  /** Each entry has the rules for one hook. */
  async function firewall(host: Host, hooks: Readonly<Record<string, string>>): Promise<void> {
    const chains = Object.entries(hooks).map(
      ([hook, rules]) => `chain ${hook}-rules { type filter hook ${hook} priority -150; ${rules}; }`,
    );
    await succeed(
      host.exec(
        ['nft', '-f', '-'],
        `table inet wall\ndelete table inet wall\ntable inet wall {\n${chains.join('\n')}\n}\n`,
      ),
    );
  }

  async function problems(host = cluster.host(1)): Promise<readonly string[]> {
    const all = await host.get<{ readonly problems: readonly Problem[] }>('/v1/problems');
    return all.problems
      .filter(({ kind }) => /^(firewall|path-)/.test(kind))
      .map(({ kind, host, message, advice }) => `${kind} ${host}: ${message} | ${advice}`)
      .sort();
  }

  const shows = (...patterns: readonly RegExp[]) =>
    cluster.untilPasses('the problems', async () =>
      expect(await problems()).toEqual(patterns.map((each) => expect.stringMatching(each))),
    );

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    // Gossip must suspect a dead host before three rounds of path tests have failed.
    cluster.timing = 'lan';
    await cluster.start({ router: null });
  });
  afterEach(async () => {
    for (const host of cluster.hosts) if (host.isOn) await firewall(host, {});
    await shows();
  });
  afterAll(() => cluster?.stop());

  it('report a firewall for containers and one between hosts, until these are gone', async () => {
    // Like firewalld, it lets doors pass.
    await firewall(cluster.host(1), { forward: 'ct state established accept; ct status dnat accept; reject' });
    await firewall(cluster.host(2), {
      prerouting: `ip saddr ${cluster.host(1).ip} tcp dport { 8382, 20000-24999 } drop`,
    });
    await shows(
      /^firewall web1: .*chain inet wall forward-rules of nftables: apps cannot reach the internet.*iifname "lithos-\*" accept/,
      /^path-blocked web2: web1 cannot connect to TCP 8382 and the ports of apps on web2: .* drops/,
    );
  });

  it('accept the first rejection by the own kernel', async () => {
    const host = cluster.host(1);
    await firewall(host, { input: 'tcp dport 7 counter reject with icmpx admin-prohibited' });
    const net = openSync(`/run/netns/${cluster.network.namespaceOf(1)}`, 'r');
    onTestFinished(() => closeSync(net));
    expect(await testFrom(net, host.ip, 7)).toBe('rejected');
    expect((await host.exec(['nft', 'list', 'table', 'inet', 'wall'])).stdout).toContain('counter packets 1 ');
  });

  it('report that processes of one host are separated', async () => {
    await firewall(cluster.host(2), { forward: 'policy drop' });
    await shows(/^firewall web2: .*even on the same host/);
  });

  it('name a network that loses large packets', async () => {
    // Only the switch has the smaller MTU.
    cluster.network.setMtu(2, 1_400);
    cluster.network.ip(2, 'link set eth0 mtu 1500');
    await cluster.until('the problem', async () =>
      /path-mtu web2: Small packets pass between web1 and/.test(`${await problems()}`),
    );
    cluster.network.setMtu(2, 1_500);
  });

  it('name blocked gossip', async () => {
    await firewall(cluster.host(1), { input: 'udp dport 8379 drop', output: 'udp dport 8379 drop' });
    await shows(/^path-blocked web1: web1 gets no gossip directly from web2.*UDP 8379/);
  });

  it('do not blame a firewall for a stopped tree or a dead host', async () => {
    const staysSilent = async (): Promise<void> => {
      // Long enough for four rounds of tests.
      for (const end = performance.now() + 21_000; performance.now() < end; await sleep(500))
        expect(await problems()).toEqual([]);
    };
    onTestFinished(async () => {
      await cluster.host(2).switchOff();
      await cluster.host(2).switchOn();
      await cluster.leader();
    });
    await cluster.host(2).kill('tree');
    await staysSilent();
    await cluster.host(2).switchOff();
    await staysSilent();
  });
});

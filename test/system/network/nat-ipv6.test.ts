import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { ensureText } from '../../../src/apps/setup/files.ts';
import type { PeerView } from '../../../src/cluster/views.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { hostsObstacle } from '../../support/cluster/cluster.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';

const reason = clusterObstacle() ?? hostsObstacle('nft') ?? poolsObstacle();
const manifest = `tls: off
processes:
  web: { instances: 2, memory: 32Mi, check: /health, update: { watch: 0s } }
  db: { run: [/bin/server], memory: 32Mi, volumes: { /data: data }, update: { watch: 0s } }
`;

describe.skipIf(skipped(reason === null, 'NAT and IPv6', reason ?? '')).each([
  { title: 'hosts with the same private address behind NATs without a hairpin', isIpv6: false },
  { title: 'hosts that have only IPv6', isIpv6: true },
])('$title', ({ isIpv6 }) => {
  let cluster: DeployCluster;

  function putBehindNat(host: AppHost): void {
    const file = host.path('config/verwalter.yaml');
    const place = { host: cluster.network.putBehindNat(host.number), advertise: host.ip };
    ensureText(file, stringify({ ...parse(readFileSync(file, 'utf8')), ...place }));
  }

  async function run(host: AppHost, ...words: readonly string[]): Promise<string> {
    return (await succeed(cluster.run(words, { cwd: join(cluster.home, 'shop'), to: [host.addr] }))).stdout;
  }

  beforeAll(async () => {
    cluster = new DeployCluster(2, undefined, { isIpv6 });
    await cluster.start({ pool: { bytes: 2 ** 30 }, ...(isIpv6 ? {} : { prepare: putBehindNat }) });
    cluster.sample('shop', { manifest });
    await run(cluster.host(1), 'deploy');
  }, 300_000);
  afterAll(() => cluster?.stop());

  it('know each other by the addresses that they can reach, and encrypt everything', async () => {
    for (const host of cluster.hosts) {
      const { self, peers } = await host.get<{ self: PeerView; peers: readonly PeerView[] }>('/v1/peers');
      expect([self, ...peers].map(({ addr }) => addr).sort()).toEqual(cluster.hosts.map(({ addr }) => addr));
      expect(await host.get('/status')).toMatchObject({
        gossip: { encrypted: true },
        peer_tls: { unencrypted: [], blocked: [] },
      });
    }
  });

  it('run commands in the containers of both hosts and read their logs, whichever host is asked', async () => {
    for (const host of cluster.hosts) {
      expect(await run(host, 'exec', 'shop/db', 'echo', 'here')).toBe('here\n');
      expect(await host.http(`http://shop.apps.test/?id=from-${host.name}`)).toMatchObject({ status: 200 });
    }
    for (const host of cluster.hosts) {
      await cluster.untilPasses('both lines', async () => {
        const logs = await run(host, 'logs', 'shop');
        for (const { name } of cluster.hosts) expect(logs).toContain(`GET from-${name}`);
      });
    }
  });

  it('copy a volume', async () => {
    await cluster.until('a current copy', async () =>
      (await cluster.app('shop')).storage?.[0]?.copies.some(({ state }) => state === 'current'),
    );
  });
});

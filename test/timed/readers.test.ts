import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';
import { Cluster, hostsObstacle } from '../support/cluster/cluster.ts';
import type { Host } from '../support/cluster/host.ts';
import { succeed } from '../support/running.ts';
import { skipped } from '../support/skipped.ts';
import { isThorough } from '../support/thorough.ts';

const seconds = isThorough ? 12 : 6;
/** A node without a scheduler would not lead. */
const quickstart = join(packageRoot(), 'examples', 'quickstart');

const reason = hostsObstacle();

interface Leadership {
  readonly role: string;
  readonly epoch: number;
}

describe.skipIf(skipped(reason === null, 'readers of a cluster', reason ?? ''))('many readers', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = new Cluster(3);
    cluster.timing = 'lan';
    await Promise.all(
      cluster.hosts.map(async (host) => {
        host.writeFiles();
        host.agentOptions = ['--config-dir', quickstart, '--no-process-metrics'];
        await host.boot();
        await host.start('agent');
      }),
    );
  });
  afterAll(() => cluster?.stop());

  const leadership = async (host: Host) => {
    const { role, epoch } = (await host.get<{ leadership: Leadership }>('/v1/status')).leadership;
    return [role, epoch];
  };

  test('do not cause a change of leader', async () => {
    const leader = await cluster.leader();
    const before = await Promise.all(cluster.hosts.map(leadership));

    const paths = ['/v1/metrics.json', '/metrics', '/v1/status', '/v1/overview', '/all_processes', '/api/v1/labels'];
    const words = [process.execPath, join(import.meta.dirname, 'readers.mjs'), '8379', '300', String(seconds)];
    const { stdout } = await succeed(cluster.exec([...words, ...paths], { on: leader.number }));

    const seen = JSON.parse(stdout) as Readonly<Record<string, number>>;
    expect(seen[200]).toBeGreaterThan(300);
    // Other requests may only be refused with a proper answer.
    expect(Object.keys(seen).filter((what) => !['200', '429', '503'].includes(what))).toEqual([]);
    expect(await Promise.all(cluster.hosts.map(leadership))).toEqual(before);
    for (const host of cluster.hosts.filter((each) => each !== leader))
      expect(await host.get('/all_peers')).toMatchObject({
        peers: expect.arrayContaining([expect.objectContaining({ id: leader.id })]),
      });
  });
});

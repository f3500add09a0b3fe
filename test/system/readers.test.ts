import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { type NetnsCluster, netnsCluster } from './netns-cluster.ts';

const prefix = `swr${process.pid}`;
const nodes = [1, 2, 3];
const seconds = 12;
/** A node without a scheduler would not lead. */
const quickstart = join(packageRoot(), 'examples', 'quickstart');
const run = promisify(execFile);

const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'nft', 'curl') : 'needs root';

interface Leadership {
  readonly role: string;
  readonly epoch: number;
}

describe.skipIf(skipped(reason === null, 'readers of a cluster', reason ?? ''))('many readers', () => {
  let cluster: NetnsCluster;
  beforeAll(() => {
    cluster = netnsCluster(nodes.length, prefix, ['--config-dir', quickstart, '--interval', '2000']);
    for (const node of nodes) cluster.start(node);
  });
  afterAll(() => cluster.stop());

  const leadership = async (node: number): Promise<Leadership | null> => {
    const status = await cluster.json(node, '/v1/status').catch(() => null);
    return (status as { leadership: Leadership } | null)?.leadership ?? null;
  };

  test('do not cause a change of leader', async () => {
    let leader = 0;
    for (const end = Date.now() + 60_000; leader === 0; await sleep(500)) {
      if (Date.now() > end) throw new Error('there is no leader');
      const all = await Promise.all(nodes.map(leadership));
      if (all.every((each) => each !== null && each.role !== 'none'))
        leader = nodes.find((_, at) => all[at]?.role === 'leader') ?? 0;
    }
    const before = await Promise.all(nodes.map(leadership));

    const paths = ['/v1/metrics.json', '/metrics', '/v1/status', '/v1/overview', '/all_processes', '/api/v1/labels'];
    const words = ['netns', 'exec', `${prefix}-${leader}`, process.execPath, join(import.meta.dirname, 'readers.mjs')];
    const { stdout } = await run('ip', [...words, '8379', '300', String(seconds), ...paths]);

    const seen = JSON.parse(stdout) as Readonly<Record<string, number>>;
    expect(seen[200]).toBeGreaterThan(300);
    // Other requests may only be refused with a proper answer.
    expect(Object.keys(seen).filter((what) => !['200', '429', '503'].includes(what))).toEqual([]);
    const after = await Promise.all(nodes.map(leadership));
    expect(after.map((each) => [each?.role, each?.epoch])).toEqual(before.map((each) => [each?.role, each?.epoch]));
    for (const node of nodes.filter((each) => each !== leader)) {
      const peers = await cluster.peers(node);
      expect(peers?.get(leader)?.id).toBeDefined();
    }
  });
});

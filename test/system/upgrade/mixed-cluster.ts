import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import type { Cluster } from '../../support/cluster/cluster.ts';
import type { Host } from '../../support/cluster/host.ts';

/** The checkout with the new version. */
export const current = packageRoot();

/** Restarts agents so that only this host may lead, and waits until it does. */
export async function letLead(cluster: Cluster, leader: Host): Promise<void> {
  await Promise.all(
    cluster.hosts.map(async (host) => {
      const usual = host.agentOptions.filter((word) => word !== '--never-leader');
      const wanted = host === leader ? usual : [...usual, '--never-leader'];
      const differs = wanted.length !== host.agentOptions.length;
      host.agentOptions = wanted;
      if (differs) await host.restartAgent();
    }),
  );
  expect((await cluster.leader()).name).toBe(leader.name);
}

/** For each host, the checkout whose version its agent and its tree must run. */
export async function expectVersions(cluster: Cluster, ...checkouts: readonly string[]): Promise<void> {
  for (const [index, checkout] of checkouts.entries()) {
    const host = cluster.host(index + 1);
    const { version } = JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8'));
    expect([await host.get('/v1/status'), await host.tree.status()], host.name).toMatchObject([
      { version },
      { version },
    ]);
  }
}

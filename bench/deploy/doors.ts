// How soon a door is shut.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerStatus } from '../../src/lithos/tree/status.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import type { Host } from '../../test/support/cluster/host.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { roundsOr } from './failures.ts';
import { readyInstance, startApp } from './service.ts';

const bench = 'deploy';

export async function shutting(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  await startApp(cluster);
  const values: number[] = [];
  for (let round = 0; round < roundsOr(5); round++) {
    await sleep(2000);
    const { host: name, container } = await readyInstance(cluster, round);
    const host = cluster.host(name);
    const isOpen = async (): Promise<boolean> => (await statusOf(host, container))?.network?.door === 'open';
    await cluster.until('an open door', isOpen);
    process.kill(await host.pidOf(container), 'SIGKILL');
    const startMs = performance.now();
    await cluster.until('a shut door', async () => !(await isOpen()), { intervalMs: 1 });
    values.push(performance.now() - startMs);
  }
  const figure = 'instance killed, until the tree reports its door shut';
  return [benchRow({ bench, figure, value: median(values), unit: 'ms' }, { maxValue: 50 })];
}

export async function statusOf(host: Host, container: string): Promise<ContainerStatus | undefined> {
  return (await host.tree.status()).containers.find(({ name }) => name === container);
}

// What a door and the router's configuration cost, and how soon a door is shut.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ContainerStatus } from '../../src/lithos/tree/status.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import type { Host } from '../../test/support/cluster/host.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { runWrk } from '../wrk.ts';
import { roundsOr } from './failures.ts';
import { peerUrl, startNginx } from './proxies.ts';
import { appUrl, readyInstance, startApp } from './service.ts';

const bench = 'deploy';

interface Speed {
  /** With one connection. */
  readonly medianMs: number;
  /** With 50 connections. */
  readonly perSecond: number;
}

/** All proxies run on the host of the only instance, and send GET requests to it. */
export async function overhead(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  await startApp(cluster, 1);
  const instance = await readyInstance(cluster, 0);
  const host = cluster.host(instance.host);
  const network = (await statusOf(host, instance.container))?.network;
  const own: Speed[] = [];
  const peers = [
    { peer: 'nginx with only proxy_pass', keepsConnections: false, speeds: [] as Speed[] },
    { peer: 'nginx with upstream keepalive, no log', keepsConnections: true, speeds: [] as Speed[] },
  ];
  for (let round = 0; round < roundsOr(9); round++) {
    own.push(await speedOf(cluster, host, appUrl));
    for (const { keepsConnections, speeds } of peers) {
      const nginx = await startNginx(host, [`${network?.address}:${network?.port}`], keepsConnections);
      speeds.push(await speedOf(cluster, host, peerUrl));
      await nginx.stop();
    }
  }
  for (const { peer, speeds } of [{ peer: 'stellwerk', speeds: own }, ...peers])
    process.stderr.write(`${peer}: ${speeds.map(({ perSecond }) => perSecond.toFixed(0)).join(' ')} requests/s\n`);
  return peers.flatMap(({ peer, speeds }) => {
    const both = (key: keyof Speed) => ({
      bench,
      peer,
      value: median(own.map((each) => each[key])),
      peerValue: median(speeds.map((each) => each[key])),
    });
    const [time, rate] = [both('medianMs'), both('perSecond')];
    return [
      {
        ...benchRow({ ...time, figure: 'request, p50', unit: 'ms' }),
        aim: '≤ peer + 0.05 ms',
        met: time.value <= time.peerValue + 0.05,
      },
      {
        ...benchRow({ ...rate, figure: 'full load', unit: 'requests/s' }),
        aim: '≥ 0.65 × peer',
        met: rate.value >= 0.65 * rate.peerValue,
      },
    ];
  });
}

async function speedOf(cluster: DeployCluster, { ip }: Host, url: string): Promise<Speed> {
  const { hostname, port } = new URL(url);
  const wrk = (connections: number) =>
    runWrk((words) => cluster.exec(words), connections, '-H', `Host: ${hostname}`, `http://${ip}:${port || 80}/`);
  return { medianMs: (await wrk(1)).medianMs, perSecond: (await wrk(50)).perSecond };
}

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

async function statusOf(host: Host, container: string): Promise<ContainerStatus | undefined> {
  return (await host.tree.status()).containers.find(({ name }) => name === container);
}

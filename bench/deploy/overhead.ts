// What a door and the router's configuration cost.
import { join } from 'node:path';
import { ensureText } from '../../src/apps/setup/files.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import type { Host } from '../../test/support/cluster/host.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { runWrk } from '../wrk.ts';
import { statusOf } from './doors.ts';
import { roundsOr } from './failures.ts';
import { peerUrl, type StartProxy, startNginx } from './proxies.ts';
import { appUrl, readyInstance, startApp } from './service.ts';

const bench = 'deploy';

interface Speed {
  /** Of GET with one connection. */
  readonly medianMs: number;
  /** Requests per second with 50 connections. */
  readonly get: number;
  readonly post: number;
}

interface Peer {
  readonly peer: string;
  readonly start: StartProxy;
  /** The part of its rate that the router should reach. */
  readonly share: number;
}

const peers: readonly Peer[] = [
  { peer: 'nginx with only proxy_pass', start: (host, targets) => startNginx(host, targets, false), share: 1 },
  { peer: 'nginx with upstream keepalive and a log', start: startNginx, share: 0.75 },
];

/** All proxies run on the host of the only instance. */
export async function overhead(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  await startApp(cluster, 1);
  const instance = await readyInstance(cluster, 0);
  const host = cluster.host(instance.host);
  const network = (await statusOf(host, instance.container))?.network;
  const own: Speed[] = [];
  const measured = peers.map((each) => ({ ...each, speeds: [] as Speed[] }));
  for (let round = 0; round < roundsOr(9); round++) {
    own.push(await speedOf(cluster, host, appUrl));
    for (const { start, speeds } of measured) {
      const proxy = await start(host, [`${network?.address}:${network?.port}`]);
      speeds.push(await speedOf(cluster, host, peerUrl).finally(proxy.stop));
    }
  }
  for (const { peer, speeds } of [{ peer: 'stellwerk', speeds: own }, ...measured])
    process.stderr.write(
      `${peer}, GET/POST: ${speeds.map(({ get, post }) => `${get.toFixed(0)}/${post.toFixed(0)}`).join(' ')}\n`,
    );
  return measured.flatMap(({ peer, speeds, share }) => {
    const both = (key: keyof Speed) => ({
      bench,
      peer,
      value: median(own.map((each) => each[key])),
      peerValue: median(speeds.map((each) => each[key])),
    });
    const time = both('medianMs');
    const rateRow = (key: 'get' | 'post'): BenchRow => {
      const rate = both(key);
      return {
        ...benchRow({ ...rate, figure: `${key.toUpperCase()} at full load`, unit: 'requests/s' }),
        aim: `≥ ${share} × peer`,
        met: rate.value >= share * rate.peerValue,
      };
    };
    return [
      {
        ...benchRow({ ...time, figure: 'request, p50', unit: 'ms' }),
        aim: '≤ peer + 0.05 ms',
        met: time.value <= time.peerValue + 0.05,
      },
      rateRow('get'),
      rateRow('post'),
    ];
  });
}

async function speedOf(cluster: DeployCluster, { ip }: Host, url: string): Promise<Speed> {
  const { hostname, port } = new URL(url);
  const script = join(cluster.dir, 'post.lua');
  ensureText(script, `wrk.method = 'POST'\nwrk.body = string.rep('a', 200)\n`);
  const wrk = (connections: number, ...more: readonly string[]) =>
    runWrk(
      (words) => cluster.exec(words),
      connections,
      ...more,
      '-H',
      `Host: ${hostname}`,
      `http://${ip}:${port || 80}/`,
    );
  return {
    medianMs: (await wrk(1)).medianMs,
    get: (await wrk(50)).perSecond,
    post: (await wrk(50, '-s', script)).perSecond,
  };
}

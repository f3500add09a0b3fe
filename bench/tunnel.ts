// What the tunnel costs a connection from one host to an instance on another.

import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { doorAddress } from '../src/lithos/doors/api.ts';
import { DeployCluster, tunnelObstacle } from '../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../test/support/running.ts';
import { chosenParts } from './parts.ts';
import { need } from './programs.ts';
import { type BenchRow, benchRow, median } from './row.ts';
import { measureLoad } from './tunnel-load.ts';
import { runWrk, type WrkResult } from './wrk.ts';

const rounds = 5;
const bodyBytes = 2 ** 20;
const manifest = 'instances: 1\nmemory: 128Mi\nhttp: none\nport: 8080\nupdate: { watch: 0s }\n';

type Client = (connections: number, ...more: readonly string[]) => Promise<WrkResult>;

const figures = [
  { figure: 'round trip, p50', unit: 'ms', of: async (wrk: Client) => (await wrk(1)).medianMs },
  {
    figure: 'small requests, 50 connections',
    unit: 'requests/s',
    of: async (wrk: Client) => (await wrk(50)).perSecond,
  },
  {
    figure: 'uploads, 4 connections',
    unit: 'Mbit/s',
    of: async (wrk: Client) => ((await wrk(4, '--script', 'upload.lua')).perSecond * bodyBytes * 8) / 1e6,
  },
] as const;

export async function measure(): Promise<readonly BenchRow[]> {
  const obstacle = tunnelObstacle();
  if (obstacle !== null) throw new Error(obstacle);
  const parts = chosenParts('TUNNEL_PART', ['speed', 'load']);
  return [
    ...(parts.includes('speed') ? await measureSpeed() : []),
    ...(parts.includes('load') ? await measureLoad() : []),
  ];
}

/** Two clusters run side by side, so that their rounds can alternate. */
async function measureSpeed(): Promise<readonly BenchRow[]> {
  const clusters = [new DeployCluster(2), new DeployCluster(2)] as const;
  try {
    const [tunnel, plain] = await Promise.all([clientOf(clusters[0], true), clientOf(clusters[1], false)]);
    const kind = existsSync('/sys/module/wireguard') ? "the kernel's WireGuard" : 'wireguard-go';
    const rows: BenchRow[] = [];
    for (const { figure, unit, of } of figures) {
      const [own, peer]: [number[], number[]] = [[], []];
      for (let round = 0; round < rounds; round++) {
        own.push(await of(tunnel));
        peer.push(await of(plain));
      }
      const values = { value: median(own), peer: 'clear text', peerValue: median(peer) };
      rows.push(benchRow({ bench: 'tunnel', figure: `${figure}, ${kind}`, unit, ...values }));
    }
    return rows;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

/** It connects to the door on the host that does not have the instance. */
async function clientOf(cluster: DeployCluster, tunnel: boolean): Promise<Client> {
  await cluster.start({ tunnel, router: null, domain: null });
  await succeed(cluster.run(['deploy'], { cwd: cluster.sample('shop', { manifest, quiet: true }) }));
  const [process] = (await cluster.app('shop')).processes;
  const on = cluster.hosts.find(({ name }) => name !== process?.instances[0]?.host)?.number ?? 0;
  const url = `http://${doorAddress}:${process?.door}/`;
  await cluster.untilPasses('an answer', () => succeed(cluster.exec([need('curl'), '-sSfm5', url], { on })));
  writeFileSync(join(cluster.home, 'upload.lua'), `wrk.method, wrk.body = 'POST', ('x'):rep(${bodyBytes})\n`);
  return (connections, ...more) => runWrk((words) => cluster.exec(words, { on }), connections, ...more, url);
}

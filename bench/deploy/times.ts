// The time from the command to the first answer of a release.
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { succeed } from '../../test/support/running.ts';
import { until } from '../../test/support/until.ts';
import { itself, Peers } from '../peers.ts';
import { need } from '../programs.ts';
import { type BenchRow, median } from '../row.ts';
import { roundsOr } from './failures.ts';
import { type PeerProxy, peerUrl, startNginx } from './proxies.ts';
import { manifestOf, startBackend } from './service.ts';

const [files, fileBytes] = [1200, 50_000];
/** Longer than an idle placer lives and than the router waits between reloads, as between real deployments. */
const restMs = 11_000;
const kinds = [
  { figure: `first deployment of ${(files * fileBytes) / 1e6} MB, until the first answer`, maxValue: 5 },
  { figure: 'next deployment, one file changed, until its first answer', maxValue: 3 },
] as const;

export async function times(cluster: DeployCluster): Promise<readonly BenchRow[]> {
  const own: readonly number[][] = kinds.map(() => []);
  const peers = new Peers();
  const proxies = await Promise.all(cluster.hosts.map((host) => startNginx(host, ['127.0.0.1:9'])));
  for (const host of cluster.hosts) {
    const config = host.path('rsyncd.conf');
    writeFileSync(config, `reverse lookup = no\n[host]\npath = ${host.path()}\nread only = no\nuid = 0\ngid = 0\n`);
    host.spawn('rsync', ['rsync', '--daemon', '--no-detach', `--config=${config}`]);
  }
  for (let round = 0; round < roundsOr(5); round++) {
    const app = `shop${round}`;
    const cwd = cluster.sample(app, { manifest: manifestOf(3) });
    mkdirSync(join(cwd, 'data'));
    for (let file = 0; file < files; file++) writeFileSync(join(cwd, 'data', `${file}`), randomBytes(fileBytes));
    for (const [index, { figure }] of kinds.entries()) {
      const version = `${app}-${index}`;
      cluster.sample(app, { version });
      await sleep(restMs);
      const deploy = async () => process.stderr.write((await succeed(cluster.run(['deploy'], { cwd }))).output);
      own[index]?.push(await secondsUntil(cluster, `http://${app}.apps.test/`, version, deploy));
      await peers.measure(figure, () => secondsUntil(cluster, peerUrl, version, () => byHand(cluster, cwd, proxies)));
    }
  }
  return kinds.map(({ figure, maxValue }, index) =>
    peers.row(
      { bench: 'deploy', figure, value: median(own[index] ?? []), unit: 's' },
      figure,
      itself,
      { maxValue },
      'rsync, start, nginx reload',
    ),
  );
}

/** On all hosts at once, without encryption and without waiting for the disk. */
function byHand(cluster: DeployCluster, folder: string, proxies: readonly PeerProxy[]): Promise<unknown> {
  const steps = cluster.hosts.map(async (host, index) => {
    await succeed(cluster.exec([need('rsync'), '-a', folder, `rsync://${host.ip}/host/`]));
    const { target } = await startBackend(
      host,
      ['bin/server', 'settings'].map((file) => host.path(basename(folder), file)),
    );
    await proxies[index]?.switchTo([target]);
  });
  return Promise.all(steps);
}

/** Asks the hosts in turn, each on a new connection. Also waits for the end of `deploy`. */
async function secondsUntil(
  { hosts }: DeployCluster,
  url: string,
  version: string,
  deploy: () => Promise<unknown>,
): Promise<number> {
  const startMs = performance.now();
  let turn = 0;
  // The router keeps its connections to old instances for GET requests, but not for POST requests after a pause.
  const answers = async () =>
    (await hosts[turn++ % hosts.length]?.http(url, { method: 'POST' }))?.body === version && performance.now();
  const [, endMs] = await Promise.all([
    deploy(),
    until(answers, { what: `an answer of ${version}`, retryErrors: true, intervalMs: 20 }),
  ]);
  return (endMs - startMs) / 1000;
}

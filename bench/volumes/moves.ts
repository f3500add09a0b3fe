// A small SQLite app whose volume also has files of random bytes: its moves, and its traffic at rest.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { statSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import {
  command,
  copied,
  deploy,
  query,
  sqlite,
  volumeOf,
  writeProject,
} from '../../test/soak/apps/volumes/databases.ts';
import { Writer } from '../../test/soak/apps/volumes/writer.ts';
import type { AppHost } from '../../test/support/cluster/app-host.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { type BenchRow, benchRow } from '../row.ts';
import { rsyncSeconds } from '../sync/rsync.ts';

export interface Content {
  readonly title: string;
  readonly files: number;
  readonly fileBytes: number;
  readonly withRsync: boolean;
  /** The aim for the interruption of a move, beyond the time for a stop and a start. */
  readonly maxSeconds?: number;
}

const bench = 'volumes';
export const volume = `${sqlite.app}/data`;
export const transferLimitMs = 3_600_000;

/** Returns the holder. */
async function deployWithoutCopy(cluster: DeployCluster): Promise<AppHost> {
  writeProject(cluster, sqlite);
  await deploy(cluster, sqlite, { storage: { data: { copies: 0 } } });
  await cluster.untilPasses('the table', () => query(cluster.entry, sqlite, 'create'));
  return cluster.host((await volumeOf(cluster, sqlite)).host);
}

async function fill(folder: string, { files, fileBytes }: Content): Promise<void> {
  const perFolder = 100;
  for (let first = 0; first < files; first += perFolder) {
    const below = join(folder, 'files', `${first}`);
    await mkdir(below, { recursive: true });
    const names = Array.from({ length: Math.min(perFolder, files - first) }, (_, index) => join(below, `${index}`));
    await Promise.all(names.map((name) => writeFile(name, randomBytes(fileBytes))));
  }
  const { uid, gid } = statSync(folder);
  await promisify(execFile)('chown', ['-R', `${uid}:${gid}`, join(folder, 'files')]);
  await promisify(execFile)('sync', ['-f', folder]);
}

/** The longest time between two acknowledged writes during the work, in seconds. */
export async function interruption(writer: Writer, work: () => Promise<unknown>): Promise<number> {
  const first = await writer.next();
  await work();
  const lost = await writer.takeLost();
  if (lost.length > 0) throw new Error(`${lost.length} acknowledged writes are lost`);
  const times = writer.writes.slice(writer.writes.indexOf(first)).map(({ atMs }) => atMs);
  return times.reduce((longest, atMs, index) => Math.max(longest, atMs - (times[index - 1] ?? atMs)), 0) / 1000;
}

/** Returns the holder. */
export async function filledWithoutCopy(cluster: DeployCluster, content: Content): Promise<AppHost> {
  const holder = await deployWithoutCopy(cluster);
  await fill(holder.path('data/volumes', volume), content);
  return holder;
}

export async function* moves(cluster: DeployCluster, content: Content): AsyncIterable<BenchRow> {
  const { title, withRsync, maxSeconds } = content;
  const from = await filledWithoutCopy(cluster, content);
  await deploy(cluster, sqlite);
  const to = cluster.host(await copied(cluster, sqlite, 1, transferLimitMs));
  const writer = new Writer(cluster, sqlite, 50);
  try {
    const value = await interruption(writer, () => command(cluster, `volumes move ${sqlite.app}/web ${to.name}`));
    const row = { bench, figure: `${title}, interruption of a move`, value, unit: 's' };
    const stopAndStart = await interruption(writer, async () => {
      await command(cluster, `scale ${sqlite.app} web=0`);
      await command(cluster, `scale ${sqlite.app} web=1`);
    });
    const aim = maxSeconds === undefined ? undefined : { maxValue: maxSeconds + Math.round(stopAndStart * 10) / 10 };
    yield benchRow({ ...row, peer: 'stop, start', peerValue: stopAndStart }, aim);
    if (!withRsync) return;
    await writer.stop();
    await command(cluster, `scale ${sqlite.app} web=0`);
    for (const peer of ['stop, rsync, start', 'the same after an earlier rsync']) {
      const source = to.path('data/volumes', volume);
      const rsync = await rsyncSeconds(cluster.network, cluster.dir, from.number, source, 'data');
      yield benchRow({ ...row, peer, peerValue: stopAndStart + rsync });
    }
  } finally {
    await writer.stop();
  }
}

export async function* idle(cluster: DeployCluster, seconds: number): AsyncIterable<BenchRow> {
  const holder = await deployWithoutCopy(cluster);
  async function traffic(): Promise<number> {
    const before = cluster.network.sentBytes(holder.number);
    await sleep(seconds * 1000);
    return (cluster.network.sentBytes(holder.number) - before) / 1000 / seconds;
  }
  // The agents still exchange the results of a deployment for a moment.
  const settleMs = 3_000;
  await sleep(settleMs);
  const peerValue = await traffic();
  await deploy(cluster, sqlite);
  const receiver = cluster.host(await copied(cluster, sqlite, 1));
  await sleep(settleMs);
  const startMs = Date.now();
  const value = await traffic();
  const { snapshots = [] } = (await receiver.keeper.list()).volumes[volume] ?? {};
  const transfers = snapshots.filter(({ receivedAtMs = 0 }) => receivedAtMs >= startMs).length;
  yield benchRow({ bench, figure: 'idle, new snapshots in the copy', value: transfers, unit: '' }, { maxValue: 0 });
  yield benchRow({ bench, figure: 'idle, sent by the holder', value, unit: 'kB/s', peer: 'without a copy', peerValue });
}

// Moves, restores, damages, fills and destroys the volumes of two databases under writes, and checks their copies.
import { KeeperError } from '../../../../src/apps/storage/pool/api.ts';
import type { Random } from '../../../../src/base/random.ts';
import type { AppHost } from '../../../support/cluster/app-host.ts';
import { enterServiceCgroup } from '../../../support/cluster/cgroups.ts';
import type { DeployCluster } from '../../../support/cluster/deploy-cluster.ts';
import { seconds } from '../judge.ts';
import { command, copied, deploy, query, splitPostgres, sqlite, writeProject } from './databases.ts';
import { checkedRows } from './integrity.ts';
import { refuse, type VolumeStep, volumeSteps } from './steps.ts';
import { Writer } from './writer.ts';

export interface VolumeSoakOptions {
  readonly cluster: DeployCluster;
  readonly kinds: readonly VolumeStep[];
  readonly random: Random;
  readonly durationMs: number;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
  readonly log: (event: object) => void;
}

/** Checks the snapshots that the host has received, except those in `checked`, and adds them to it. */
async function checkCopies(host: AppHost, writer: Writer, checked: Set<string>): Promise<void> {
  const volume = `${writer.database.app}/data`;
  // Earlier snapshots may be from before the table was created.
  const sinceMs = writer.writes[0]?.atMs ?? 0;
  const log = `${writer.database.app}/log`;
  const { volumes } = await host.keeper.list();
  const filesOf = (name: string, id: string): string => host.path('data/volumes/.snapshots', name, id, 'data');
  for (const { id, atMs, receivedAtMs, set } of volumes[volume]?.snapshots ?? []) {
    const title = `the copy ${id} of ${volume} on ${host.name}`;
    const logId = volumes[log]?.snapshots.find((each) => set?.others.includes(each.id))?.id;
    if (receivedAtMs === undefined || atMs < sinceMs || checked.has(title)) continue;
    // The rest of its set is on its way.
    if (writer.database.hasLogVolume && logId === undefined) continue;
    try {
      await host.keeper.hold(volume, 'soak', [id]);
      if (logId !== undefined) await host.keeper.hold(log, 'soak', [logId]);
      const rows = await checkedRows(writer.database, filesOf(volume, id), logId && filesOf(log, logId));
      refuse(
        writer.writes.filter((write) => write.atMs < atMs && !rows.has(write.id)),
        'from before its time are missing',
      );
      checked.add(title);
    } catch (error) {
      const isThinned = error instanceof KeeperError && error.code === 'missing';
      if (!isThinned) throw new Error(`${title}: ${(error as Error).message}`);
    } finally {
      for (const name of [volume, log]) await host.keeper.release(name, 'soak');
    }
  }
}

/** Returns the broken promises. The first one ends the run. */
export async function runVolumeSoak(options: VolumeSoakOptions): Promise<readonly string[]> {
  const { cluster, kinds, random, durationMs, signal, say, log } = options;
  enterServiceCgroup();
  await cluster.start({ pool: { bytes: 2 ** 30, maxBytes: 1.25 * 2 ** 30 } });
  for (const database of [splitPostgres, sqlite]) {
    writeProject(cluster, database);
    await deploy(cluster, database);
    await cluster.untilPasses('the table', () => query(cluster.entry, database, 'create'));
  }
  const writers = [splitPostgres, sqlite].map((database) => new Writer(cluster, database, 200));
  const checked = new Set<string>();
  const startMs = Date.now();

  async function run(line: string): Promise<string> {
    const output = await command(cluster, line);
    log({ atMs: Date.now() - startMs, command: line, output });
    return output;
  }

  async function check(): Promise<void> {
    for (const writer of writers) refuse(await writer.takeLost(), `to ${writer.database.engine} are lost`);
    const nowMs = Date.now();
    for (const writer of writers) {
      await copied(cluster, writer.database, nowMs);
      for (const host of cluster.hosts) await checkCopies(host, writer, checked);
    }
  }

  const drawRound = () =>
    kinds
      .flatMap((kind) => writers.map((writer) => ({ kind, writer, pick: random(), order: random() })))
      .sort((a, b) => a.order - b.order);
  let [count, title, round] = [0, 'the start', drawRound()];
  try {
    await check();
    while (Date.now() - startMs < durationMs && !signal.aborted) {
      if (round.length === 0) round = drawRound();
      const { kind, writer, pick } = round.shift()!;
      const fromMs = Date.now();
      title = `step ${++count}: ${kind}, ${writer.database.engine}`;
      const result = await volumeSteps[kind]({ cluster, writers, writer, pick, run });
      await check();
      say(`${seconds(fromMs - startMs).padStart(9)}  ${title.padEnd(38)} ${seconds(Date.now() - fromMs)}, ${result}`);
    }
    return [];
  } catch (error) {
    const status = await command(cluster, 'status --all').catch((failure: Error) => failure.message);
    return [`${title}: ${(error as Error).message}\n${status}`];
  } finally {
    await Promise.all(writers.map((writer) => writer.stop()));
    const kept = writers.map(({ database, writes }) => `${writes.length} writes in ${database.engine}`);
    say(`\n${count} steps, ${kept.join(', ')}, ${checked.size} copies checked`);
  }
}

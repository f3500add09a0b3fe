// What happens to the volumes. Each step throws if a promise is broken, and otherwise returns what it has observed.
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppHost } from '../../../support/cluster/app-host.ts';
import type { DeployCluster } from '../../../support/cluster/deploy-cluster.ts';
import { picked } from '../draw.ts';
import { seconds } from '../judge.ts';
import { volumeOf } from './databases.ts';
import type { Acknowledged, Writer } from './writer.ts';

export interface Scene {
  readonly cluster: DeployCluster;
  readonly writers: readonly Writer[];
  /** Of the database that the step is about. */
  readonly writer: Writer;
  /** From 0 to 1. It selects among the choices of the step. */
  readonly pick: number;
  readonly run: (line: string) => Promise<string>;
}

export function refuse(writes: readonly Acknowledged[], what: string): void {
  const [first] = writes;
  if (first === undefined) return;
  throw new Error(`${writes.length} writes ${what}; the first is ${first.id} of ${new Date(first.atMs).toISOString()}`);
}

async function move({ cluster, writer, pick, run }: Scene): Promise<string> {
  const { database } = writer;
  const from = await volumeOf(cluster, database);
  const others = cluster.hosts.map(({ name }) => name).filter((name) => name !== from.host);
  const to = picked(others, pick);
  await run(`move ${database.app}/${database.process} ${to}`);
  const { host } = await volumeOf(cluster, database);
  if (host !== to) throw new Error(`the volume is on ${host} after a move to ${to}`);
  return `from ${from.host} to ${to}, which had ${from.copies.some((copy) => copy.host === to) ? 'the' : 'no'} copy`;
}

async function restore({ writer, run }: Scene): Promise<string> {
  const volume = `${writer.database.app}/data`;
  const beforeMs = Date.now();
  const output = await run(`volume snapshot ${volume}`);
  const [id] = /\d{8}T\d{6}-\w+/.exec(output) ?? [];
  if (id === undefined) throw new Error(`volume snapshot names no snapshot: ${output}`);
  const later = await writer.next();
  await run(`volume restore ${volume} --at ${id}`);
  const afterMs = Date.now();
  const lost = await writer.takeLost();
  refuse(
    lost.filter(({ atMs, sentAtMs }) => atMs < beforeMs || sentAtMs > afterMs),
    'from before the snapshot or after the restore are lost',
  );
  if (!lost.includes(later)) throw new Error(`write ${later.id} is newer than the snapshot, but is still there`);
  return `${lost.length} writes undone`;
}

/** Continues from the copy, and compares the losses with the time that `move` reports. */
async function recover({ cluster, run }: Scene, writer: Writer, destroyedAtMs: number): Promise<string> {
  const { app, process, engine } = writer.database;
  await cluster.until(`the loss of ${app}/data`, async () =>
    (await cluster.app(app)).warnings.some((text) => text.includes('which is lost')),
  );
  const output = await run(`move ${app}/${process}`);
  const [, day, time] = /present up to (\S+) (\S+) UTC/.exec(output) ?? [];
  if (day === undefined) throw new Error(`move reports no time: ${output}`);
  const upToMs = Date.parse(`${day}T${time}Z`);
  const lost = await writer.takeLost();
  refuse(
    lost.filter(({ atMs, sentAtMs }) => atMs < upToMs || sentAtMs > destroyedAtMs),
    `to ${engine} are lost, although move reports data up to ${time}`,
  );
  return `${engine} lost ${lost.length} writes with a copy of ${seconds(destroyedAtMs - upToMs)} before`;
}

async function destroy(scene: Scene, host: AppHost): Promise<string> {
  const { cluster, writers, pick, run } = scene;
  const homes = await Promise.all(writers.map(async ({ database }) => (await volumeOf(cluster, database)).host));
  // The step begins just after a transfer. The pause lets it strike at any moment up to the next one.
  await sleep(pick * 10_000);
  await host.switchOff();
  const destroyedAtMs = Date.now();
  const formerId = await host.reinstall();
  await cluster.leader();
  const results = [host.name];
  for (const [index, writer] of writers.entries())
    if (homes[index] === host.name) results.push(await recover(scene, writer, destroyedAtMs));
  await cluster.until(`the death of ${host.name}`, async () =>
    (await cluster.entry.overview()).nodes.some(({ id, liveness }) => id === formerId && liveness === 'dead'),
  );
  await run(`forget ${host.name}`);
  await host.switchOn();
  await cluster.leader();
  return results.join('; ');
}

async function destroyHolder(scene: Scene): Promise<string> {
  const { cluster, writer } = scene;
  return destroy(scene, cluster.host((await volumeOf(cluster, writer.database)).host));
}

async function destroyCopy(scene: Scene): Promise<string> {
  const { cluster, writer } = scene;
  const { copies } = await volumeOf(cluster, writer.database);
  return destroy(scene, cluster.host(copies.find(({ state }) => state === 'current')?.host ?? ''));
}

export const volumeSteps = { move, restore, 'destroy holder': destroyHolder, 'destroy copy': destroyCopy };
export type VolumeStep = keyof typeof volumeSteps;

// What happens to the volumes. Each step throws if a promise is broken, and otherwise returns what it has observed.
import { readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatBytes } from '../../../../src/base/quantities.ts';
import type { AppHost } from '../../../support/cluster/app-host.ts';
import type { DeployCluster } from '../../../support/cluster/deploy-cluster.ts';
import { flipBit, numberedLines } from '../../../support/flip-bit.ts';
import { picked } from '../draw.ts';
import { seconds } from '../judge.ts';
import { copied, volumeOf } from './databases.ts';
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

/** The id of a new snapshot, or a time shortly after one. */
async function newMoment({ cluster, writer, pick, run }: Scene): Promise<string> {
  if (pick < 0.5) {
    const output = await run(`volume snapshot ${writer.database.app}`);
    return /\d{8}T\d{6}-\w+/.exec(output)?.[0] ?? Promise.reject(new Error(`no snapshot is named: ${output}`));
  }
  await copied(cluster, writer.database, Date.now());
  const atMs = Math.ceil(Date.now() / 1000) * 1000;
  await sleep(atMs + 1_000 - Date.now());
  return new Date(atMs).toISOString().replace('.000', '');
}

async function restore(scene: Scene): Promise<string> {
  const { writer, run } = scene;
  const beforeMs = Date.now();
  const moment = await newMoment(scene);
  const later = await writer.next();
  const output = await run(`volume restore ${writer.database.app} --at ${moment}`);
  if (output.includes('may not show one moment')) throw new Error(`the restore has mixed snapshots: ${output}`);
  const afterMs = Date.now();
  const lost = await writer.takeLost();
  refuse(
    lost.filter(({ atMs, sentAtMs }) => atMs < beforeMs || sentAtMs > afterMs),
    'from before the snapshot or after the restore are lost',
  );
  if (!lost.includes(later)) throw new Error(`write ${later.id} is newer than the snapshot, but is still there`);
  return `to ${moment}, ${lost.length} writes undone`;
}

async function moveLost({ cluster, run }: Scene, { database: { app, process } }: Writer): Promise<string> {
  await cluster.until(`the loss of ${app}/data`, async () =>
    (await cluster.app(app)).warnings.some((text) => text.includes('which is lost')),
  );
  return run(`move ${app}/${process}`);
}

/** Continues from the copy, and compares the losses with the time that `move` reports. */
async function recover(scene: Scene, writer: Writer, destroyedAtMs: number): Promise<string> {
  const { engine } = writer.database;
  const output = await moveLost(scene, writer);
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

/** The check after the step finds any write that the copies lack. */
async function shutdown(scene: Scene): Promise<string> {
  const { cluster, writers, writer, pick } = scene;
  const host = cluster.host((await volumeOf(cluster, writer.database)).host);
  const homes = await Promise.all(writers.map(async ({ database }) => (await volumeOf(cluster, database)).host));
  await sleep(pick * 8_000);
  await host.shutDown();
  await cluster.leader();
  for (const [index, each] of writers.entries()) if (homes[index] === host.name) await moveLost(scene, each);
  await host.switchOn();
  return host.name;
}

/** Damages a file of the copy, and moves the volume there. */
async function flip({ cluster, writer, pick, run }: Scene): Promise<string> {
  const { database } = writer;
  const [file, word] = [`data/volumes/${database.app}/data/lines`, `line-${Date.now()}`];
  const from = cluster.host((await volumeOf(cluster, database)).host);
  writeFileSync(from.path(file), numberedLines(word));
  const to = cluster.host(await copied(cluster, database, Date.now()));
  flipBit(to.path('data/volumes'), `${word}-${1000 + Math.floor(pick * 4000)}`);
  await run(`move ${database.app}/${database.process} ${to.name}`);
  if (readFileSync(to.path(file), 'utf8') !== numberedLines(word)) throw new Error(`${file} has changed`);
  return `in the copy on ${to.name}`;
}

/** Fills the pool from one volume, long enough for snapshots and copies to get the file. Writes may fail meanwhile. */
async function fill({ cluster, writer }: Scene): Promise<string> {
  const { database } = writer;
  const host = cluster.host((await volumeOf(cluster, database)).host);
  const file = host.path(`data/volumes/${database.app}/data/filler`);
  await host.exec(['dd', 'if=/dev/zero', `of=${file}`, 'bs=1M', 'conv=fsync']);
  const { size } = statSync(file);
  await sleep(20_000);
  rmSync(file);
  return `${formatBytes(size)} on ${host.name}`;
}

export const volumeSteps = {
  move,
  restore,
  shutdown,
  'flip bit': flip,
  'fill pool': fill,
  'destroy holder': destroyHolder,
  'destroy copy': destroyCopy,
};
export type VolumeStep = keyof typeof volumeSteps;

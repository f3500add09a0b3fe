import { closeSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Context } from '../../../apps/storage/pool/context.ts';
import {
  completeSwitch,
  createPool,
  creationObstacle,
  formerFolderOf,
} from '../../../apps/storage/pool/create-pool.ts';
import { installedHost } from '../../../apps/storage/pool/installed.ts';
import { missingPrograms, mountPool } from '../../../apps/storage/pool/pool.ts';
import { convertFolder } from '../../../apps/storage/pool/promote.ts';
import { volumesBelow } from '../../../apps/storage/pool/store.ts';
import { Upkeep } from '../../../apps/storage/pool/upkeep.ts';
import { exits } from '../../../client/exits.ts';
import type { MasterConfig } from '../../../lithos/config/master.ts';
import { findKnots } from '../../../lithos/instance/state-dirs.ts';
import { TreeBusy, treeClient } from '../../../lithos/tree/client.ts';
import { isOnBtrfs, isSubvolume } from '../../../lithos/volumes/pool.ts';
import { inspectVolume, readVolumeRecord } from '../../../lithos/volumes/record.ts';
import { confirm } from '../../../terminal/ask.ts';
import { must, run } from '../setup/programs.ts';
import { becomeKeeper, hostOf, type PoolOptions, say } from './run.ts';

export interface ConvertOptions extends PoolOptions {
  readonly device?: string;
  readonly plain: readonly string[];
  readonly pooled: readonly string[];
  readonly yes: boolean;
}

const hasSystemd = existsSync('/run/systemd/system');

async function stopContainers({ runtimeDir, stateDir }: MasterConfig): Promise<void> {
  const tree = treeClient(join(runtimeDir, 'tree.sock'));
  const isRunning = (): Promise<boolean> => tree.status().then(Boolean, (error) => error instanceof TreeBusy);
  say('stopping the containers');
  if (await isRunning()) await tree.shutdown();
  while (await isRunning()) await sleep(200);
  if (hasSystemd) must('systemctl', 'stop', 'lithos-tree.service');
  const { knots, unclear } = findKnots(stateDir);
  if (knots.length + unclear.length > 0)
    throw new Error(
      'containers are running without a supervisor. Start the supervisor, then run the same command again',
    );
}

function startServices(): void {
  if (!hasSystemd) {
    say('Start the supervisor and the keeper again.');
    return;
  }
  const { ok, output } = run('systemctl', 'start', 'lithos-tree.service', 'stellwerk-keeper.service');
  if (!ok) throw new Error(`the services do not start again: ${output}`);
}

function wantsPlain(root: string, volume: string, { plain, pooled }: ConvertOptions): boolean {
  const record = readVolumeRecord(join(root, volume));
  return plain.includes(volume) || (record !== 'unreadable' && record?.plain === true && !pooled.includes(volume));
}

/** The volumes on btrfs that are not of the wanted kind. */
function misplaced(root: string, options: ConvertOptions): readonly string[] {
  return volumesBelow(root).filter((volume) => {
    const path = join(root, volume);
    const record = readVolumeRecord(path);
    if (record === null || record === 'unreadable' || inspectVolume(path)?.state !== 'original') return false;
    if (record.folder === null) return false;
    return wantsPlain(root, volume, options) ? isSubvolume(path) || !record.plain : !isSubvolume(path);
  });
}

export async function convert(options: ConvertOptions): Promise<number> {
  const { master, machineId } = await hostOf(options);
  const host = installedHost(master, machineId, say);
  const { root } = host;
  await completeSwitch(root);
  for (const warning of await mountPool(root)) say(warning);
  const unknown = [...options.plain, ...options.pooled].find((volume) => !volumesBelow(root).includes(volume));
  if (unknown !== undefined) throw new Error(`this host has no volume ${unknown}`);
  const hasPool = isOnBtrfs(root);
  if (hasPool && options.device !== undefined) throw new Error(`${root} is on btrfs already; leave out --device`);
  const obstacle = hasPool ? missingPrograms() : await creationObstacle(root, options);
  if (obstacle !== null) throw new Error(obstacle);
  if (hasPool && misplaced(root, options).length === 0) {
    if (hasSystemd) startServices();
    process.stdout.write('Nothing had to be changed.\n');
    return exits.fine;
  }
  const effect = 'All containers of this host stop while the volumes are copied.';
  if (!options.yes) await confirm(`${effect} Continue?`);
  let lock: number | null = null;
  try {
    if (hasSystemd) must('systemctl', 'stop', 'stellwerk-keeper.service');
    lock = becomeKeeper(master);
    await stopContainers(master);
    if (!hasPool) for (const warning of await createPool(root, options, say)) say(warning);
    const context = new Context({ ...host, isBusy: async () => false });
    await new Upkeep(context).recover();
    for (const volume of misplaced(root, options)) {
      say(`copying ${volume}`);
      await convertFolder(context, volume, wantsPlain(root, volume, options));
    }
  } finally {
    if (lock !== null) closeSync(lock);
    startServices();
  }
  process.stdout.write(`The volumes in ${root} are converted.\n`);
  if (existsSync(formerFolderOf(root)))
    process.stdout.write(`When you have checked the apps, delete the former files: rm -r ${formerFolderOf(root)}\n`);
  return exits.fine;
}

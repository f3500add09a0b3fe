import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { masterOf } from '../../../apps/setup/host-files.ts';
import { keeperSocketOf } from '../../../apps/storage/model/keeper-api.ts';
import { completeSwitch } from '../../../apps/storage/pool/create-pool.ts';
import { installedHost, volumesRootOf } from '../../../apps/storage/pool/installed.ts';
import { localKeeper } from '../../../apps/storage/pool/keeper.ts';
import { endWhenIdle, givenSocket } from '../../../apps/storage/pool/on-demand.ts';
import {
  growPool,
  isPoolMounted,
  mountPool,
  readPoolSettings,
  spaceOf,
  unmountPool,
} from '../../../apps/storage/pool/pool.ts';
import { run } from '../../../apps/storage/pool/programs.ts';
import { serveKeeper } from '../../../apps/storage/pool/serve.ts';
import { errorText } from '../../../base/error-text.ts';
import { nameProcess } from '../../../base/process-name.ts';
import { formatBytes } from '../../../base/quantities.ts';
import { keepHeapSmall } from '../../../base/small-heap.ts';
import { growHeapForStreams } from '../../../base/stream-buffers.ts';
import { exits } from '../../../client/exits.ts';
import type { MasterConfig } from '../../../lithos/config/master.ts';
import { containerAddon, isFailure } from '../../../native/container.ts';

export interface PoolOptions {
  readonly lithosMaster?: string;
  readonly machineId?: string;
}

export const say = (line: string): void => void process.stderr.write(`${line}\n`);

export async function hostOf(
  given: PoolOptions,
): Promise<{ readonly master: MasterConfig; readonly machineId: string }> {
  if (process.getuid?.() !== 0) throw new Error('this needs root: run it with sudo');
  process.umask(0o022);
  const { lithosMaster, machineId } =
    given.lithosMaster === undefined
      ? { ...(await import('../setup/agent-config.ts')).readAgentConfig().options, ...given }
      : { ...given, lithosMaster: given.lithosMaster };
  return {
    master: masterOf(lithosMaster),
    machineId: machineId ?? (await import('../../../features/access/identity.ts')).readMachineId().id,
  };
}

/** Returns the descriptor that has the lock. */
export function becomeKeeper({ runtimeDir }: MasterConfig): number {
  mkdirSync(runtimeDir, { recursive: true, mode: 0o755 });
  const lock = containerAddon().tryLock(join(runtimeDir, 'keeper.lock'));
  if (lock === null) throw new Error('another keeper, or "stellwerk pool convert", is running on this host');
  if (isFailure(lock)) throw new Error(lock.message);
  return lock;
}

/** Never returns. Any signal may end it, because the next keeper completes its work. */
export async function keep(options: PoolOptions): Promise<number> {
  nameProcess('volume-keeper');
  keepHeapSmall();
  growHeapForStreams();
  const { master, machineId } = await hostOf(options);
  becomeKeeper(master);
  for (const name of readdirSync(master.runtimeDir).filter((each) => each.startsWith('keeper-')))
    rmSync(join(master.runtimeDir, name), { recursive: true });
  const host = installedHost(master, machineId, say);
  const [keeper, path] = [localKeeper(host), keeperSocketOf(join(master.runtimeDir, 'tree.sock'))];
  const given = givenSocket(path);
  const server = await serveKeeper(given ?? path, master.controlUsers, keeper.operations, say);
  keeper.start();
  if (given !== null) endWhenIdle(keeper, server, host, () => process.exit(exits.fine));
  return new Promise(() => {});
}

export async function mount(options: PoolOptions): Promise<number> {
  const root = volumesRootOf((await hostOf(options)).master);
  await completeSwitch(root);
  const warnings = await mountPool(root).catch((error: unknown) => {
    throw new Error(
      `${errorText(error)}\nIf the pool is damaged, docs/reference/damage.md has the steps of its repair.`,
    );
  });
  for (const warning of warnings) say(warning);
  return exits.fine;
}

export async function unmount(options: PoolOptions): Promise<number> {
  await unmountPool(volumesRootOf((await hostOf(options)).master));
  return exits.fine;
}

export async function grow(options: PoolOptions & { readonly by: number }): Promise<number> {
  const root = volumesRootOf((await hostOf(options)).master);
  const kind = readPoolSettings(root)?.kind ?? 'none';
  if (kind === 'none' || !isPoolMounted(root)) throw new Error(`no pool is mounted on ${root}; see "stellwerk doctor"`);
  if (kind === 'file') await growPool(root, options.by);
  else await run('btrfs', 'filesystem', 'resize', 'max', root);
  const { bytes, freeBytes } = spaceOf(root);
  process.stdout.write(`The pool has ${formatBytes(bytes)}, of which ${formatBytes(freeBytes)} are free.\n`);
  return exits.fine;
}

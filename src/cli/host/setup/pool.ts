import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { installedDataDir, masterOf } from '../../../apps/setup/host-files.ts';
import { completeSwitch, createPool } from '../../../apps/storage/pool/create-pool.ts';
import { volumesRootOf } from '../../../apps/storage/pool/installed.ts';
import { mountPool, readPoolSettings, writePoolSettings } from '../../../apps/storage/pool/pool.ts';
import { volumesBelow } from '../../../apps/storage/pool/store.ts';
import { errorText } from '../../../base/error-text.ts';
import { UsageError } from '../../../client/exits.ts';
import { isOnBtrfs, snapshotsName } from '../../../lithos/volumes/pool.ts';

/** They concern one host, so joining hosts do not inherit them. */
export interface PoolChoices {
  readonly pool?: boolean | undefined;
  readonly poolDevice?: string | undefined;
}

const say = (line: string): void => void process.stderr.write(`${line}\n`);

export function checkPoolChoices({ pool, poolDevice }: PoolChoices): void {
  if (pool === false && poolDevice !== undefined)
    throw new UsageError('--no-pool and --pool-device exclude each other');
}

/** Null: the administrator's sandbox has no folder that could be a pool. */
function rootOf(lithosMaster: string): string | null {
  const master = masterOf(lithosMaster);
  if (!existsSync(join(master.sandboxesDir, 'app@.yaml'))) return join(installedDataDir, 'volumes');
  try {
    return volumesRootOf(master);
  } catch {
    return null;
  }
}

export async function setUpPool(lithosMaster: string, choices: PoolChoices): Promise<boolean> {
  const root = rootOf(lithosMaster);
  return root !== null && ensurePool(root, choices);
}

/** Returns whether anything changed. If no pool can be made, the settings get the reason, and volumes stay plain folders. */
export async function ensurePool(root: string, { pool, poolDevice: device }: PoolChoices): Promise<boolean> {
  mkdirSync(root, { recursive: true, mode: 0o755 });
  await completeSwitch(root);
  const before = readPoolSettings(root);
  if (isOnBtrfs(root) || (before !== null && before.kind !== 'none')) {
    if (pool === false || (device !== undefined && (before?.kind !== 'device' || before.device !== device)))
      throw new Error(`${root} is on btrfs already, and setup moves no data. Leave out --no-pool and --pool-device`);
    for (const warning of await mountPool(root)) say(warning);
    return false;
  }
  if (pool === false || (before?.isChosen && pool === undefined && device === undefined)) {
    const reason = 'this host was set up with --no-pool; "stellwerk pool convert" creates a pool';
    writePoolSettings(root, { kind: 'none', reason, isChosen: true });
    return !before?.isChosen;
  }
  try {
    if ([root, join(root, snapshotsName)].some((folder) => volumesBelow(folder).length > 0)) {
      const command = `stellwerk pool convert${device === undefined ? '' : ` --device ${device}`}`;
      throw new Error(`this host has volumes from before the pool; "${command}" converts them, with a stop`);
    }
    for (const warning of await createPool(root, { device }, say)) say(warning);
    say(`The volumes of this host are in a new btrfs pool${device === undefined ? '' : ` on ${device}`}.`);
    return true;
  } catch (error) {
    if (device !== undefined || (readPoolSettings(root)?.kind ?? 'none') !== 'none') throw error;
    writePoolSettings(root, { kind: 'none', reason: errorText(error) });
    return false;
  }
}

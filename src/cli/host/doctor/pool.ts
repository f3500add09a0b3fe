import { join } from 'node:path';
import { masterOf } from '../../../apps/setup/host-files.ts';
import { type KeeperList, keeperSocketOf } from '../../../apps/storage/model/keeper-api.ts';
import { keeperClient } from '../../../apps/storage/pool/client.ts';
import { volumesRootOf } from '../../../apps/storage/pool/installed.ts';
import { poolObstacle } from '../../../apps/storage/pool/pool.ts';
import { adviceText, command } from '../../../base/advice.ts';
import { errorText } from '../../../base/error-text.ts';
import { formatBytes } from '../../../base/quantities.ts';
import type { Finding } from './finding.ts';

const feature = 'pool';
const noSnapshots = 'volumes have no snapshots or copies: ';

export function listKept(lithosMaster: string): Promise<KeeperList> {
  return keeperClient(keeperSocketOf(join(masterOf(lithosMaster).runtimeDir, 'tree.sock'))).list();
}

export async function poolFinding(lithosMaster: string): Promise<Finding> {
  try {
    return findingOf(await listKept(lithosMaster));
  } catch (error) {
    // The conversion also starts the keeper, which could do nothing without a pool.
    const obstacle = obstacleOnDisk(lithosMaster);
    if (obstacle !== null) return missing(noSnapshots, obstacle);
    const detail = `volumes have no snapshots, copies or backups: ${errorText(error)}`;
    return { feature, available: false, detail, fix: adviceText(command('systemctl', 'restart', 'stellwerk-keeper')) };
  }
}

/** Null also if the sandbox does not tell where the volumes are. */
function obstacleOnDisk(lithosMaster: string): string | null {
  try {
    return poolObstacle(volumesRootOf(masterOf(lithosMaster)));
  } catch {
    return null;
  }
}

function missing(what: string, problem: string): Finding {
  const [reason, ...fix] = problem.split('; ');
  return { feature, available: false, detail: `${what}${reason}`, ...(fix.length > 0 && { fix: fix.join('; ') }) };
}

export function findingOf({ pool, volumes }: KeeperList): Finding {
  if (pool.problem !== undefined) return missing('', pool.problem);
  if (pool.obstacle !== null) return missing(noSnapshots, pool.obstacle);
  const [name, ordinary] = Object.entries(volumes).find(([, { live }]) => live?.isConvertible) ?? [];
  if (ordinary?.live?.obstacle) return missing(`${name} has no snapshots or copies: `, ordinary.live.obstacle);
  const place = { file: 'btrfs in a file', device: 'btrfs on a device', btrfs: "the host's btrfs", none: '' }[
    pool.kind
  ];
  const growth = pool.kind === 'file' ? `, can grow by ${formatBytes(pool.growthBytes)}` : '';
  return {
    feature,
    available: true,
    detail: `${place}, ${formatBytes(pool.freeBytes)} of ${formatBytes(pool.bytes)} free${growth}`,
  };
}

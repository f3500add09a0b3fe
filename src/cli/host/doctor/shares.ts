import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { advice, adviceText, stellwerk } from '../../../base/advice.ts';
import { renameAtomically } from '../../../native/sync.ts';
import { loadShares, type ShareConfig } from '../../../sync/placer/config.ts';
import { codeOf } from '../../../sync/placer/folders.ts';
import { stateDirOf } from '../../../sync/placer/store.ts';
import { hostSettings } from '../../cluster/sync/host.ts';
import type { Finding } from './finding.ts';

/** Empty if there is no share, or if this user cannot read the configuration. */
export async function shares(): Promise<readonly Finding[]> {
  const configs = await hostSettings({ configDir: '/etc/verwalter' })
    .then(loadShares)
    .catch(() => []);
  return configs.map(findingOf);
}

function findingOf({ name, share, problems }: ShareConfig): Finding {
  const feature = `share /${name}`;
  if (share === null || problems.length > 0)
    return {
      feature,
      available: false,
      detail: problems.join('; '),
      fix: adviceText(advice`correct the files and run: ${stellwerk('sync', 'check')}`),
    };
  if (share.appendOnly || !lacksExchange(stateDirOf(share)))
    return { feature, available: true, detail: share.directory };
  const detail = `the file system of ${share.directory} cannot exchange folders, so a replaced image is missing for a moment`;
  return { feature, available: false, detail, fix: 'use a local file system, such as ext4, XFS or Btrfs' };
}

function lacksExchange(stateDir: string): boolean {
  let folder: string | undefined;
  try {
    folder = mkdtempSync(join(stateDir, 'probe-'));
    for (const name of ['a', 'b']) mkdirSync(join(folder, name));
    renameAtomically(join(folder, 'a'), join(folder, 'b'), 'exchange');
    return false;
  } catch (error) {
    return codeOf(error) === 'EINVAL';
  } finally {
    if (folder !== undefined) rmSync(folder, { recursive: true });
  }
}

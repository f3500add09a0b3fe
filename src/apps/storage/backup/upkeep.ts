// The test restore, and the deletion of expired backups.
import type { AppsState } from '../../model/state.ts';
import type { Policy } from './api.ts';
import { newestOf, shortId } from './catalog.ts';
import { forget, listBackups, readPart } from './repository.ts';
import type { Restic } from './restic.ts';
import { expiredBackups, snapshotsToForget } from './retention.ts';

/** Reads the newest backup of each subject as a restore does, and compares it with its digests. Returns the bytes. */
export async function verifyBackups(restic: Restic, cluster: string, subjects: readonly string[]): Promise<number> {
  const { backups } = await listBackups(restic);
  let bytes = 0;
  for (const subject of subjects) {
    const backup = newestOf(backups, cluster, subject);
    if (backup === undefined) throw new Error(`the repository no longer has a backup of ${subject}`);
    try {
      for (const part of backup.parts) for await (const chunk of readPart(restic, part)) bytes += chunk.length;
    } catch (error) {
      throw new Error(`the backup ${shortId(backup.id)} of ${subject} cannot be read: ${(error as Error).message}`);
    }
  }
  return bytes;
}

export async function pruneBackups(
  restic: Restic,
  cluster: string,
  policy: Policy,
  state: () => AppsState | null,
): Promise<void> {
  const catalog = await listBackups(restic);
  // Read after the list, so that it has each volume that a listed backup belongs to.
  const apps = state()?.apps;
  const ids =
    apps && Object.values(apps).flatMap(({ identities = {} }) => Object.values(identities).map(({ id }) => id));
  const expired = expiredBackups(catalog.backups, cluster, policy, ids ? new Set(ids) : null);
  await forget(restic, snapshotsToForget(catalog, expired, { cluster, nowMs: Date.now() }));
  await restic.run(['prune']);
}

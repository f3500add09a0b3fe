// The commands that open a repository themselves, and need no cluster.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exits, UsageError } from '../../../client/exits.ts';
import { plainText } from '../../../terminal/plain.ts';
import { viewOf } from '../catalog.ts';
import { patienceMs } from '../context.ts';
import { logKeptMs } from '../log/parts.ts';
import { expiredParts, withoutLogBases } from '../log/retention.ts';
import { usualKeepWithinMs, usualPolicy } from '../model/api.ts';
import { betweenLocks, forget, listBackups } from '../repository.ts';
import { type Restic, withRestic } from '../restic.ts';
import { expiredDespiteForgery, silentStages, snapshotsToForget } from '../retention.ts';
import { type PolicyOptions, policyOf } from './change.ts';
import { type AccessOptions, askPassword, readAccess } from './credentials.ts';
import { backupLines } from './show.ts';

export interface ExpireOptions extends AccessOptions, PolicyOptions {
  readonly keepWithin?: number;
  readonly dropStage?: readonly string[];
  readonly plan: boolean;
}

/** The clocks of the hosts and of this machine may differ by this much. */
const skewMs = 3_600_000;

export async function withoutCluster<T>(
  repository: string,
  options: AccessOptions,
  stalledMs: number,
  use: (restic: Restic) => Promise<T>,
): Promise<T> {
  const access = await readAccess(repository, options, () => askPassword(false));
  const workDir = mkdtempSync(join(tmpdir(), 'stellwerk-backups-'));
  try {
    return await withRestic(access, { workDir, stalledMs }, use);
  } finally {
    rmSync(workDir, { recursive: true, force: true });
  }
}

export function expire(repository: string, options: ExpireOptions): Promise<number> {
  const policy = { ...usualPolicy, ...policyOf(options), keepWithinMs: options.keepWithin ?? usualKeepWithinMs };
  if (policy.keepWithinMs <= 0) throw new UsageError('--keep-within: expected a duration above 0');
  const say = (...lines: readonly string[]): void => void process.stdout.write(plainText(lines));
  return withoutCluster(repository, options, patienceMs.prune, async (restic) => {
    const [catalog, nowMs] = [await listBackups(restic), Date.now()];
    const byPolicy = expiredDespiteForgery(
      catalog.backups,
      { ...policy, droppedStages: options.dropStage ?? [] },
      nowMs,
    );
    const expired = withoutLogBases(catalog, byPolicy, nowMs);
    // No forged backup can make a part of the last week expire.
    const parts = expiredParts(catalog, expired, nowMs).filter(({ readMs }) => nowMs - readMs > logKeptMs);
    if (!options.plan) {
      // This removes only stale locks, such as that of a host that was lost during a backup.
      await restic.run(['unlock']);
      await forget(restic, snapshotsToForget(catalog, expired, { cluster: null, nowMs }, parts));
      await betweenLocks(() => restic.run(['prune']));
    }
    const verb = options.plan ? 'Would delete' : 'Deleted';
    say(...backupLines(expired.map(viewOf), true), `${verb} ${expired.length} of ${catalog.backups.length} backups.`);
    if (parts.length > 0) say(`${verb} ${parts.length} of ${catalog.logs.length} parts of the logs of databases.`);
    const deleted = new Set(expired);
    const kept = catalog.backups.filter((each) => !deleted.has(each));
    const stages = silentStages(kept, nowMs - policy.keepWithinMs).filter((each) => !options.dropStage?.includes(each));
    if (stages.length > 0)
      say(
        `These stages had an expiry and get no more backups: ${stages.join(', ')}. To delete the backups of one, add --drop-stage NAME.`,
      );
    const future = catalog.backups.filter(({ atMs }) => atMs > nowMs + skewMs).map(viewOf);
    if (future.length > 0)
      say('These claim a time in the future. They are forged, or a clock is wrong:', ...backupLines(future, true));
    if (catalog.unreadable > 0)
      say(
        `No data is freed, because this version cannot read ${catalog.unreadable} of the receipts. A newer version has written them, or they are forged.`,
      );
    if (catalog.newer !== undefined) say(`In this repository, ${catalog.newer}.`);
    return future.length + catalog.unreadable === 0 ? exits.fine : exits.partly;
  });
}

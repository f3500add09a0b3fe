// Restores of backups into snapshots of this host. They outlast a request, so the caller asks again and again.
import { setTimeout as sleep } from 'node:timers/promises';
import type { FetchAnswer, FetchRequest } from './api.ts';
import { backupNamed } from './catalog.ts';
import { type BackupContext, inRepository, patienceMs } from './context.ts';
import { listBackups } from './repository.ts';
import { fetchBackup } from './volumes.ts';

const answerMs = 1_000;
/** After this time nobody waits for the result any more. */
const keepResultMs = 30_000;

export function fetcher(context: BackupContext): (request: FetchRequest) => Promise<FetchAnswer> {
  const fetches = new Map<string, { bytes: number; snapshot?: Promise<string> }>();
  return async ({ backup, volume }) => {
    const key = `${volume} ${backup}`;
    const fetch = fetches.get(key) ?? { bytes: 0 };
    const drop = (): boolean => fetches.get(key) === fetch && fetches.delete(key);
    if (fetch.snapshot === undefined) {
      fetches.set(key, fetch);
      fetch.snapshot = inRepository(context, patienceMs.transfer, async (restic) =>
        fetchBackup(
          restic,
          context.keeper,
          volume,
          backupNamed((await listBackups(restic)).backups, backup),
          (bytes) => {
            fetch.bytes = bytes;
          },
        ),
      ).finally(() => setTimeout(drop, keepResultMs).unref());
    }
    const snapshot = await Promise.race([fetch.snapshot, sleep(answerMs)]).catch((error: unknown) => {
      drop();
      throw error;
    });
    if (snapshot === undefined) return { bytes: fetch.bytes };
    drop();
    return { bytes: fetch.bytes, snapshot };
  };
}

// Restores of backups into snapshots of this host. They outlast a request, so the caller asks again and again.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { backupNamed } from '../catalog.ts';
import { type BackupContext, inRepository, patienceMs, resticOptions } from '../context.ts';
import { type Fetched, fetchWithLog } from '../log/replay.ts';
import type { FetchAnswer, FetchRequest } from '../model/api.ts';
import { listBackups } from '../repository.ts';
import { fetchBackup } from '../volumes.ts';

const answerMs = 1_000;
/** After this time nobody waits for the result any more. */
const keepResultMs = 30_000;

interface Fetch {
  bytes: number;
  result?: Promise<Omit<Fetched, 'reached'> & Pick<FetchAnswer, 'reached'>>;
}

export function fetcher(context: BackupContext): (request: FetchRequest) => Promise<FetchAnswer> {
  const { keeper } = context;
  const fetches = new Map<string, Fetch>();
  return async ({ backup: id, volume, log }) => {
    const key = JSON.stringify([volume, id, log]);
    const fetch = fetches.get(key) ?? { bytes: 0 };
    const drop = (): boolean => fetches.get(key) === fetch && fetches.delete(key);
    const onProgress = (bytes: number): void => {
      fetch.bytes = bytes;
    };
    if (fetch.result === undefined) {
      fetches.set(key, fetch);
      fetch.result = inRepository(context, patienceMs.transfer, async (restic) => {
        const catalog = await listBackups(restic);
        const backup = backupNamed(catalog.backups, id, catalog.newer);
        const [app = '', from = ''] = [volume, backup.subject].map((each) => each.split('/')[0]);
        await context.announceCopy(app, from);
        if (log) return fetchWithLog({ restic, keeper, catalog, volume, backup, untilMs: log.untilMs, onProgress });
        const snapshot = await fetchBackup(restic, keeper, volume, backup, onProgress);
        return { snapshot, base: snapshot };
      }).finally(() => setTimeout(drop, keepResultMs).unref());
    }
    const result = await Promise.race([fetch.result, sleep(answerMs)]).catch((error: unknown) => {
      drop();
      throw error;
    });
    if (result === undefined) return { bytes: fetch.bytes };
    drop();
    const { base, ...answer } = result;
    noteFetched(context, volume, base);
    return { bytes: fetch.bytes, ...answer };
  };
}

/** Without a pool, a restore turns the snapshot into the live folder. Only this note then tells what was restored. */
export function noteFetched(context: BackupContext, volume: string, snapshot: string): void {
  const file = fetchedFile(context, volume);
  try {
    mkdirSync(dirname(file), { recursive: true });
    replaceFile(file, snapshot, { mode: 0o600, durable: true });
  } catch (error) {
    // The restore matters more, and `backups accept` can replace the note.
    context.log(`backups: ${errorText(error)}`);
  }
}

/** The id of the last snapshot that this host has made from a backup for the volume, if any. */
export function lastFetched(context: BackupContext, volume: string): readonly string[] {
  const file = fetchedFile(context, volume);
  return existsSync(file) ? [readFileSync(file, 'utf8')] : [];
}

function fetchedFile(context: BackupContext, volume: string): string {
  return join(resticOptions(context, 0).workDir, 'fetched', encodeURIComponent(volume));
}

// Restores of backups into snapshots of this host. They outlast a request, so the caller asks again and again.
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import type { FetchAnswer, FetchRequest } from './api.ts';
import { backupNamed } from './catalog.ts';
import { type BackupContext, inRepository, patienceMs, resticOptions } from './context.ts';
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
    noteFetched(context, volume, snapshot);
    return { bytes: fetch.bytes, snapshot };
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

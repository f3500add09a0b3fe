import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { LookedAt } from '../../native/hash.ts';

/** Maps a hash state and the fingerprint of a file list to the state after hashing those files. */
export interface HashCache {
  /** The hash state after the files; null if it is not cached. */
  find(before: Buffer, fingerprint: Buffer): Buffer | null;
  /** `startedMs` is a time before the files were examined, in ms since the epoch. */
  keep(before: Buffer, files: LookedAt, startedMs: number, after: Buffer): void;
}

export const noCache: HashCache = { find: () => null, keep: () => undefined };

/**
 * File timestamps can be this coarse, so a file modified this recently could change again unnoticed. A list with such a
 * file is not cached.
 */
const youngestMs = 2_000;
/** A few hundred bytes each. */
const maxEntries = 512;
const magic = Buffer.from('stellwerk vagga hash 1\n');
const checkBytes = 32;
const isEntry = /^[0-9a-f]{64}$/;

/** Stores entries as files in `folder`, which is created if needed. Ignores errors; files are then read again. */
export function folderCache(folder: string): HashCache {
  return {
    find(before, fingerprint) {
      const key = keyOf(before, fingerprint);
      const path = join(folder, key.toString('hex'));
      try {
        const bytes = readFileSync(path);
        const state = checkedState(bytes, key, before.length);
        if (state !== null) utimesSync(path, new Date(), new Date());
        return state;
      } catch {
        return null;
      }
    },
    keep(before, files, startedMs, after) {
      if (files.newestChangeNs / 1_000_000n > BigInt(Math.floor(startedMs) - youngestMs)) return;
      const key = keyOf(before, files.fingerprint);
      const body = Buffer.concat([magic, key, after]);
      const path = join(folder, key.toString('hex'));
      const temporary = `${path}.${randomBytes(6).toString('hex')}`;
      try {
        mkdirSync(folder, { recursive: true, mode: 0o755 });
        replaceFile(path, Buffer.concat([body, checkOf(body)]), { temporary, durable: false });
        removeOldest(folder);
      } catch {
        // A cache that cannot be written only makes the next run slower.
      }
    },
  };
}

function keyOf(before: Buffer, fingerprint: Buffer): Buffer {
  return createHash('sha256').update(before).update(fingerprint).digest();
}

function checkOf(body: Buffer): Buffer {
  return createHash('sha256').update(body).digest();
}

function checkedState(bytes: Buffer, key: Buffer, stateBytes: number): Buffer | null {
  if (bytes.length !== magic.length + key.length + stateBytes + checkBytes) return null;
  const body = bytes.subarray(0, bytes.length - checkBytes);
  const expected = Buffer.concat([magic, key]);
  if (!body.subarray(0, expected.length).equals(expected)) return null;
  return checkOf(body).equals(bytes.subarray(body.length)) ? body.subarray(expected.length) : null;
}

/** Removes the least recently used entries, and files left by killed writers. */
function removeOldest(folder: string): void {
  const names = readdirSync(folder);
  if (names.length <= maxEntries) return;
  const used = names.map((name) => {
    const time = statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
    return { name, time: isEntry.test(name) ? time : time - youngestMs };
  });
  used.sort((a, b) => a.time - b.time);
  for (const { name } of used.slice(0, used.length - (maxEntries * 3) / 4)) rmSync(join(folder, name), { force: true });
}

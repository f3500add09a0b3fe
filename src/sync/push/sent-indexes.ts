// Keeps the last large indexes that this machine has uploaded, so that the next one can travel as a difference.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { cacheFolder } from '../../base/cache-folder.ts';
import { partName } from '../../base/part-name.ts';
import { replaceFile } from '../../base/replace-file.ts';
import { isIndexOf } from '../image/index-text.ts';

const maxKeptBytes = 128 * 1024 * 1024;

export function sentIndexesFolder(env: NodeJS.ProcessEnv): string {
  return cacheFolder(env, 'sent-indexes');
}

/** Null: it is missing or damaged. `id` may come from a host. */
export function recallIndex(folder: string, id: string): Buffer | null {
  if (!/^[0-9a-f]{64}$/.test(id)) return null;
  try {
    const text = readFileSync(join(folder, id));
    return isIndexOf(text, id) ? text : null;
  } catch {
    return null;
  }
}

export function rememberIndex(folder: string, id: string, text: Buffer): void {
  try {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const file = join(folder, id);
    replaceFile(file, text, { mode: 0o600, temporary: partName(file), durable: false });
    const others = readdirSync(folder).flatMap((name) => (name === id ? [] : join(folder, name)));
    const newestFirst = others
      .map((path) => [path, statSync(path)] as const)
      .sort(([, a], [, b]) => b.mtimeMs - a.mtimeMs);
    let bytes = text.length;
    for (const [path, { size }] of newestFirst) {
      bytes += size;
      if (bytes > maxKeptBytes) rmSync(path, { force: true });
    }
  } catch {
    // Without it, the next index is sent whole.
  }
}

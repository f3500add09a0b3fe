import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeDurably } from '../../base/replace-file.ts';

/** Writes keep lists by file name. Calls must not overlap. */
export type KeepFileWriter = (folder: string, lists: Readonly<Record<string, string>>) => Promise<void>;

/**
 * While `hasDamagedSchedule`, the lists only grow. A schedule that has replaced a damaged one may lack apps, and sync
 * would delete their images before the operator has restored them.
 */
export function keepFileWriter(hasDamagedSchedule: () => boolean): KeepFileWriter {
  const written = new Map<string, string>();
  return async (folder, lists) => {
    for (const [name, wanted] of Object.entries(lists)) {
      const file = join(folder, name);
      if (written.get(file) === wanted) continue;
      const text = hasDamagedSchedule() && existsSync(file) ? union(readFileSync(file, 'utf8'), wanted) : wanted;
      if (written.get(file) !== text) await writeDurably(file, text, 0o644);
      written.set(file, text);
    }
  };
}

function union(...texts: readonly string[]): string {
  const lines = new Set(texts.flatMap((text) => text.split('\n')));
  return [...lines].map((line) => (line === '' ? '' : `${line}\n`)).join('');
}

import { existsSync, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { UsageError } from '../../../client/exits.ts';
import { formats, NewerFormat } from '../../../formats/table.ts';
import { type Known, nothingKnown } from './known.ts';
import { knownFile } from './stored.ts';

export function clustersFile(): string {
  return process.env.STELLWERK_CLUSTERS_FILE || join(home(), '.config/stellwerk/clusters.json');
}

function home(): string {
  try {
    return homedir();
  } catch {
    // Containers often run with a user id that has no home.
    return '/nonexistent';
  }
}

export function hasKnown(): boolean {
  return existsSync(clustersFile());
}

/** Throws a UsageError. A file that cannot be used is never replaced. */
export function readKnown(): Known {
  if (!hasKnown()) return nothingKnown;
  try {
    return knownFile.parse(readTextFile(clustersFile()));
  } catch (error) {
    const fix = error instanceof NewerFormat ? 'Until then,' : 'Correct or delete this file, or';
    throw new UsageError(`${clustersFile()}: ${errorText(error)}\n${fix} use --to ssh://USER@HOST`);
  }
}

/** The targets that may get a token without encryption. A file that cannot be used allows none. */
export function clearTextTargets(): readonly string[] {
  try {
    return readKnown().clusters.flatMap(({ hosts, allowsClearText }) => (allowsClearText ? hosts : []));
  } catch {
    return [];
  }
}

/** Reads the file again, so that a command that has waited for a host does not undo the change of another. */
export function changeKnown(change: (known: Known) => Known): Known {
  const [path, before] = [clustersFile(), readKnown()];
  const after = change(before);
  if (JSON.stringify(after) === JSON.stringify(before)) return after;
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const text = `${JSON.stringify({ version: formats.clusters.number, ...after }, null, 2)}\n`;
  replaceFile(path, text, { temporary: `${path}.${process.pid}`, durable: process.platform !== 'win32' });
  return after;
}

import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { decodeText } from '../../../base/decode-text.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { UsageError } from '../../../client/exits.ts';
import { storedList } from '../../../formats/stored-file.ts';
import { formats, NewerFormat } from '../../../formats/table.ts';
import { type Known, type KnownCluster, nothingKnown } from './known.ts';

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
    const file = JSON.parse(decodeText(readFileSync(clustersFile()))) as { readonly current?: unknown };
    const clusters = storedList('clusters', file, 'clusters').map(clusterIn);
    return { current: typeof file.current === 'string' ? file.current : null, clusters };
  } catch (error) {
    const fix = error instanceof NewerFormat ? 'Until then,' : 'Correct or delete this file, or';
    throw new UsageError(`${clustersFile()}: ${errorText(error)}\n${fix} use --to ssh://USER@HOST`);
  }
}

function clusterIn(value: unknown): KnownCluster {
  const { name, hosts, members = [], allowsClearText } = isObject(value) ? value : {};
  if (typeof name !== 'string' || !isTexts(hosts) || hosts.length === 0 || !isTexts(members))
    throw new Error('each cluster needs a "name" and a list "hosts"');
  return { name, hosts, members, ...(allowsClearText === true && { allowsClearText }) };
}

/** The targets that may get a token without encryption. A file that cannot be used allows none. */
export function clearTextTargets(): readonly string[] {
  try {
    return readKnown().clusters.flatMap(({ hosts, allowsClearText }) => (allowsClearText ? hosts : []));
  } catch {
    return [];
  }
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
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

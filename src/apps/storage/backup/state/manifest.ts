import { isObject } from '../../../../base/json.ts';
import { presentHostBackup } from '../../../../formats/host-backup.ts';
import { knownFormat } from '../../../../formats/table.ts';
import type { VolumeRecord } from '../../../../lithos/volumes/record.ts';

/** The last entry of a backup. It lists everything before it. */
export interface Manifest {
  readonly format: number;
  /** The version of the program that wrote the backup. */
  readonly version: string;
  readonly createdMs: number;
  readonly hostname: string;
  /** Null: the host had none. */
  readonly machineId: string | null;
  /** Files and folders that are restored as a whole, absolute paths. */
  readonly roots: readonly string[];
  readonly entries: readonly Entry[];
  readonly volumes: SavedVolumes;
}

/** The volumes of apps on the saved host, whether or not the backup has them. */
export interface SavedVolumes {
  /** Contains APP/NAME. */
  readonly dir: string;
  /** The same without symbolic links. */
  readonly realDir: string;
  /** By `APP/NAME`. */
  readonly records: Readonly<Record<string, VolumeUse>>;
}

export type VolumeUse = Pick<VolumeRecord, 'id' | 'generation' | 'usedAtMs'>;

export type Entry = {
  readonly path: string;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** User and group names, because the ids may differ on another host. Null if an id has no name. */
  readonly owner: string | null;
  readonly group: string | null;
} & (
  | { readonly kind: 'folder' }
  | { readonly kind: 'file'; readonly size: number; readonly sha256: string }
  | { readonly kind: 'link'; readonly target: string }
);

export const manifestName = 'manifest.json';

/** Throws an Error that says what is wrong. */
export function readManifest(text: string): Manifest {
  const stored: unknown = JSON.parse(text);
  if (!isObject(stored)) throw new Error('the manifest is not an object');
  knownFormat('host-backup', stored.format);
  const value = presentHostBackup(stored);
  const { version, createdMs, hostname, machineId, roots, entries, volumes } = value as Partial<Manifest>;
  const isText = [version, hostname].every((each) => typeof each === 'string');
  if (!isText || typeof createdMs !== 'number' || !(machineId === null || typeof machineId === 'string')) {
    throw new Error('the manifest is incomplete');
  }
  if (!Array.isArray(roots) || !roots.every(isPlainPath)) throw new Error('the manifest has no valid list of folders');
  if (!Array.isArray(entries)) throw new Error('the manifest has no list of files');
  if (!(isPlainPath(volumes?.dir) && isPlainPath(volumes.realDir) && isObject(volumes.records)))
    throw new Error('the manifest has no valid description of the volumes');
  const seen = new Set<string>();
  for (const entry of entries as readonly Entry[]) {
    const { path } = entry ?? {};
    if (!isPlainPath(path) || !roots.some((root) => isBelow(path, root))) {
      throw new Error(`the manifest has an invalid path: ${JSON.stringify(path)}`);
    }
    if (seen.has(path)) throw new Error(`${path} is in the manifest twice`);
    seen.add(path);
    const numbers = [entry.mode, entry.uid, entry.gid].every((each) => Number.isInteger(each) && each >= 0);
    const isKnown =
      entry.kind === 'folder' ||
      (entry.kind === 'file' && typeof entry.sha256 === 'string' && Number.isInteger(entry.size)) ||
      (entry.kind === 'link' && typeof entry.target === 'string');
    if (!numbers || !isKnown) throw new Error(`${path}: its entry in the manifest is invalid`);
  }
  return value as unknown as Manifest;
}

/** Absolute, without `.`, `..` and empty parts. */
function isPlainPath(path: unknown): path is string {
  return typeof path === 'string' && /^(\/[^/\0]+)+$/.test(path) && !/\/\.\.?(\/|$)/.test(path);
}

/** Whether the path is the folder or something in it. */
export function isBelow(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

import * as v from 'valibot';
import { isObject } from '../../../base/json.ts';
import { type Parsed, parse } from '../../../base/schema.ts';
import { presentHostBackup } from '../../../formats/host-backup.ts';
import { knownFormat } from '../../../formats/table.ts';
import { manifestSchema } from './stored.ts';

export type Manifest = Parsed<typeof manifestSchema>;
export type SavedVolumes = Manifest['volumes'];
export type VolumeUse = SavedVolumes['records'][string];
export type Entry = Manifest['entries'][number];

export const manifestName = 'manifest.json';

/** Throws an Error that says what is wrong. */
export function readManifest(text: string): Manifest {
  const stored: unknown = JSON.parse(text);
  if (!isObject(stored)) throw new Error('the manifest is not an object');
  knownFormat('host-backup', stored.format);
  const { manifest } = parse(v.object({ manifest: manifestSchema }), { manifest: presentHostBackup(stored) });
  const seen = new Set<string>();
  for (const { path } of manifest.entries) {
    if (!manifest.roots.some((root) => isBelow(path, root)))
      throw new Error(`the manifest has an invalid path: ${JSON.stringify(path)}`);
    if (seen.has(path)) throw new Error(`${path} is in the manifest twice`);
    seen.add(path);
  }
  return manifest;
}

/** Whether the path is the folder or something in it. */
export function isBelow(path: string, folder: string): boolean {
  return path === folder || path.startsWith(`${folder}/`);
}

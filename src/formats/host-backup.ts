// The manifest in the file that `stellwerk hosts backup` writes.
import { dirname, resolve } from 'node:path';
import { isObject, type JsonObject } from '../base/json.ts';

const volumesDir = '/var/lib/stellwerk/volumes';

/** Version 0.2.0 does not describe its volumes. They have no records, and are in the usual folder or behind a link there. */
export function presentHostBackup(stored: JsonObject): JsonObject {
  if (stored.volumes !== undefined) return stored;
  const entries = Array.isArray(stored.entries) ? stored.entries.filter(isObject) : [];
  const { kind, target } = entries.find(({ path }) => path === volumesDir) ?? {};
  const realDir = kind === 'link' && typeof target === 'string' ? resolve(dirname(volumesDir), target) : volumesDir;
  return { ...stored, volumes: { dir: volumesDir, realDir, records: {} } };
}

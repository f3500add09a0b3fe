import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

export const defaultSyncDir = '/etc/stellwerk/sync';

/** configs/NAME.yaml defines the share /NAME. Throws if the folder exists but cannot be read. */
export function shareNames(syncDir: string): readonly string[] {
  const folder = join(syncDir, 'configs');
  const files = existsSync(folder) ? readdirSync(folder) : [];
  return files.flatMap((file) => /^([^.].*)\.yaml$/.exec(file)?.[1] ?? []).sort();
}

import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Creates `dir` and its missing parents, and returns the topmost folder that it created. The recursive mkdir of Node.js
 * 20 reports ENOENT on a read-only file system and never returns in /proc.
 */
export function makeFolders(dir: string, mode = 0o777): string | undefined {
  const missing: string[] = [];
  for (let folder = dir; !existsSync(folder); folder = dirname(folder)) missing.unshift(folder);
  for (const folder of missing) mkdirSync(folder, mode);
  return missing[0];
}

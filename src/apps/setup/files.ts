import { chownSync, existsSync, readFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { makeFolders } from '../../base/make-folders.ts';
import { replaceFile } from '../../base/replace-file.ts';

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Leaves a file with this text untouched. Returns whether it wrote. */
export function ensureText(file: string, text: string, mode = 0o644): boolean {
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return false;
  makeFolders(dirname(file), 0o755);
  replaceFile(file, text, { mode, durable: true });
  return true;
}

/** For files that the administrator may edit. Returns whether it wrote. */
export function ensureFile(file: string, text: string, mode = 0o644): boolean {
  return !existsSync(file) && ensureText(file, text, mode);
}

export function ensureFolder(folder: string, mode: number, owner?: Owner): void {
  makeFolders(dirname(folder), 0o755);
  makeFolders(folder, mode);
  if (owner !== undefined) chownSync(folder, owner.uid, owner.gid);
}

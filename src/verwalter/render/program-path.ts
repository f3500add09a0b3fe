import { statSync } from 'node:fs';
import { delimiter, isAbsolute, join, normalize } from 'node:path';
import { cleanPath } from './process.ts';

/** Resolves a program like execvp(3). Returns the name unchanged if it is not found. */
export function programPath(program: string, cwd: string): string {
  if (program.includes('/')) return normalize(isAbsolute(program) ? program : join(cwd, program));
  const found = cleanPath
    .split(delimiter)
    .map((folder) => join(folder, program))
    .find(isFile);
  return found ?? program;
}

export function isFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  } catch {
    return false;
  }
}

import { statSync } from 'node:fs';
import { delimiter, isAbsolute, join, normalize } from 'node:path';
import { cleanPath } from './process.ts';

/** Where execvp(3) finds it; a name that is found nowhere stays as it is. */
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

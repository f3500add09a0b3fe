import { delimiter, isAbsolute, join, normalize } from 'node:path';
import { isFile } from '../../base/is-file.ts';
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

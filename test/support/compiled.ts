import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';

/** Compiles a C++ file of the checkout once for each version of its text, and returns the path of the result. */
export function compiled(file: string, ...options: readonly string[]): string {
  const source = join(packageRoot(), file);
  const digest = createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 12);
  const result = join(packageRoot(), 'build', 'tools', `${basename(file, '.cc')}-${digest}`);
  if (existsSync(result)) return result;
  mkdirSync(dirname(result), { recursive: true });
  const temporary = `${result}.${process.pid}`;
  execFileSync('g++', ['-std=c++23', '-O1', ...options, '-o', temporary, source]);
  renameSync(temporary, result);
  return result;
}

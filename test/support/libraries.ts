// The shared libraries of this machine's programs, for the images that tests make of those programs.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { TarEntry } from '../apps/project/oci-archive.ts';

/**
 * The path of each library in an image, and its path here. They differ for a library that only this machine's
 * `ld.so.cache` leads to, such as the libstdc++ of a compiler in /opt, because the images have no such cache.
 */
function librariesOf(programs: readonly string[]): ReadonlyMap<string, string> {
  const paths = spawnSync('ldd', programs, { encoding: 'utf8' }).stdout.match(/\/\S+(?= \()/g) ?? [];
  return new Map(paths.map((path) => [/^(\/usr)?\/lib/.test(path) ? path : `/usr/lib/${basename(path)}`, path]));
}

/** Copies those that `root` lacks. */
export function copyLibraries(programs: readonly string[], root: string): void {
  for (const [place, path] of librariesOf(programs))
    if (!existsSync(join(root, place))) cpSync(realpathSync(path), join(root, place));
}

export function copyOf(path: string, name = path): TarEntry {
  return { name: name.slice(1), mode: 0o755, content: readFileSync(path) };
}

export function withLibraries(files: readonly string[], nameOf = (path: string) => path): readonly TarEntry[] {
  const libraries = [...librariesOf(files)].map(([place, path]) => copyOf(path, place));
  return [...files.map((path) => copyOf(path, nameOf(path))), ...libraries];
}

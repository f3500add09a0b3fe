import { existsSync, lstatSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Container } from '../config/container.ts';
import { pathInRoot } from './root-path.ts';

/**
 * Gives the root the host's name resolution files for the build. They are empty in the image, and each run gets current
 * ones.
 */
export function hostFiles(root: string, container: Container): void {
  for (const [source, path] of [
    ['/etc/resolv.conf', container.resolvConfPath],
    ['/etc/hosts', container.hostsFilePath],
  ] as const) {
    if (path === null || !existsSync(source)) continue;
    const place = pathInRoot(root, path, false);
    if (!existsSync(dirname(place))) continue;
    // A link would point to a file that the image's own resolver service writes.
    if (lstatSync(place, { throwIfNoEntry: false }) !== undefined) rmSync(place, { force: true });
    writeFileSync(place, readFileSync(source), { mode: 0o644 });
  }
}

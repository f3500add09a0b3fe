// An image that has only mount points. Its containers run programs of the host.
import { chmodSync, existsSync, lstatSync, mkdirSync, readlinkSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isBelow } from '../../config/paths.ts';

const systemFolders = ['/usr', '/bin', '/sbin', '/lib', '/lib64'];

/** Returns the folders of the host that a container must mount to run `program`. Can be repeated while it runs. */
export function makeHostImage(image: string, program: string, mountPoints: readonly string[]): readonly string[] {
  const present = systemFolders.filter((path) => existsSync(path));
  const links = present.filter((path) => lstatSync(path).isSymbolicLink());
  const programs = present.filter((path) => !links.includes(path));
  if (!programs.some((path) => isBelow(program, path))) programs.push(dirname(program));
  for (const path of ['config', 'dev', 'etc', 'proc', 'sys', ...mountPoints, ...programs]) {
    makePublicFolder(join(image, path));
  }
  for (const path of links) {
    const link = join(image, path);
    if (lstatSync(link, { throwIfNoEntry: false }) === undefined) symlinkSync(readlinkSync(path), link);
  }
  return programs;
}

/** Ignores the umask. */
function makePublicFolder(path: string): void {
  if (existsSync(path)) return;
  makePublicFolder(dirname(path));
  mkdirSync(path);
  chmodSync(path, 0o755);
}

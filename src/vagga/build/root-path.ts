import { lstatSync, mkdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';

// Resolves paths as a process inside the root would, so that symbolic links in an image cannot escape it.

/** Inspects a host path. */
export type LookUp = (path: string) => { readonly kind: 'link'; readonly to: string } | { readonly kind: 'other' };

const maxLinks = 40; // the kernel's limit

/**
 * Returns the host path of `path` inside `root`. Resolves links within the root, in the last component only if
 * `followLast` is set. Missing components stay as written. Throws on a loop of links.
 */
export function pathInRoot(root: string, path: string, followLast = true, lookUp: LookUp = onDisk): string {
  const pending = path.split('/').filter((part) => part !== '' && part !== '.');
  const done: string[] = [];
  let links = 0;
  for (let part = pending.shift(); part !== undefined; part = pending.shift()) {
    if (part === '..') {
      done.pop();
      continue;
    }
    const found = pending.length > 0 || followLast ? lookUp(join(root, ...done, part)) : { kind: 'other' as const };
    if (found.kind === 'other') {
      done.push(part);
      continue;
    }
    links += 1;
    if (links > maxLinks) throw new Error(`${path}: too many symbolic links`);
    if (found.to.startsWith('/')) done.length = 0;
    pending.unshift(...found.to.split('/').filter((each) => each !== '' && each !== '.'));
  }
  return join(root, ...done);
}

/** Creates a folder and its parents in the root with mode 0755. Returns the host path. */
export function ensureFolder(root: string, path: string): string {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  let at = '';
  for (const part of parts) {
    at = `${at}/${part}`;
    const place = pathInRoot(root, at);
    if (lstatSync(place, { throwIfNoEntry: false }) === undefined) mkdirSync(place, { mode: 0o755, recursive: true });
  }
  return pathInRoot(root, path);
}

function onDisk(path: string): ReturnType<LookUp> {
  const stat = lstatSync(path, { throwIfNoEntry: false });
  return stat?.isSymbolicLink() === true ? { kind: 'link', to: readlinkSync(path) } : { kind: 'other' };
}

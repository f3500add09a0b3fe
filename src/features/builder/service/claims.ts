// Which caches are in use. A task locks a file that lists its own, so a claim ends with its process.
import { closeSync, fchownSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { containerAddon, must } from '../../../native/container.ts';
import { runFolder } from '../model/places.ts';
import type { Account } from './processes.ts';

const claimsFolder = join(runFolder, 'claims');
const lockFile = join(runFolder, 'lock');
const retryMs = 10;

/** Excludes other tasks while `work` looks at claims or at the disk. The first call needs root. */
export async function exclusively<T>({ uid, gid }: Account, work: () => T | Promise<T>): Promise<T> {
  mkdirSync(claimsFolder, { recursive: true });
  for (; ; await sleep(retryMs)) {
    const fd = must(containerAddon().tryLock(lockFile));
    if (fd === null) continue;
    try {
      fchownSync(fd, uid, gid);
      return await work();
    } finally {
      closeSync(fd);
    }
  }
}

function isHeld(id: string): boolean {
  const fd = must(containerAddon().tryLock(join(claimsFolder, id)));
  if (fd !== null) closeSync(fd);
  return fd === null;
}

/** Needs root. Returns a function that ends the claim. */
export function claim(id: string, names: readonly string[], { uid, gid }: Account): () => void {
  for (const ended of readdirSync(claimsFolder).filter((each) => !isHeld(each))) rmSync(join(claimsFolder, ended));
  const fd = must(containerAddon().tryLock(join(claimsFolder, id)));
  if (fd === null) throw new Error(`another task has the id ${id}`);
  fchownSync(fd, uid, gid);
  writeFileSync(fd, names.join('\n'));
  return () => closeSync(fd);
}

export function claimedCaches(): ReadonlySet<string> {
  const held = readdirSync(claimsFolder).filter(isHeld);
  return new Set(held.flatMap((id) => readFileSync(join(claimsFolder, id), 'utf8').split('\n')));
}

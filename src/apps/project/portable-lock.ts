// A lock for machines without the addons, and so without flock(2).
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const pauseMs = 100;
let serial = 0;

/**
 * Each contender creates a file with its pid in the folder, and has the lock if it then sees no file of another living
 * contender. A killed process therefore blocks nobody. Returns the function that releases the lock.
 */
export async function lockFolder(folder: string, tell: (text: string) => void): Promise<() => void> {
  const own = `${process.pid}-${serial++}`;
  const release = (): void => rmSync(join(folder, own), { force: true });
  mkdirSync(folder, { recursive: true });
  for (let attempt = 0; ; attempt++) {
    writeFileSync(join(folder, own), '');
    const others = readdirSync(folder).filter((name) => name !== own && /^\d+-\d+$/.test(name));
    const holder = others.find((name) => isAlive(Number.parseInt(name, 10)));
    if (holder === undefined) {
      for (const name of others) rmSync(join(folder, name), { force: true });
      return release;
    }
    release();
    if (attempt === 10) tell(`waiting for the process ${Number.parseInt(holder, 10)}, which has locked ${folder}`);
    await sleep(pauseMs * (0.5 + Math.random()));
  }
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    // The cache is private, so a process of another user has only inherited the number.
    return false;
  }
}

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { openKernelFile } from './kernel-file.ts';

/** v2 and v1 (cgroup-v2.rst, cgroup-v1/memory.rst): both have a line `oom_kill N`. */
const files = ['memory.events', 'memory.oom_control'];

/** Returns the number of OOM kills since the cgroup was created, or null if the kernel does not report it. */
export function oomKillsOf(folder: string): number | null {
  for (const file of files) {
    // An exception costs more than the read.
    if (!existsSync(join(folder, file))) continue;
    try {
      const kills = /^oom_kill (\d+)$/m.exec(readFileSync(join(folder, file), 'utf8'))?.[1];
      if (kills !== undefined) return Number(kills);
    } catch {
      // The cgroup has just been removed.
    }
  }
  return null;
}

/**
 * Returns a function that tells whether a cgroup's counter may have risen since its last call. The kernel counts all kills
 * of the host as well, so one file answers for all containers.
 */
export function oomKillWatch(vmstat = openKernelFile('/proc/vmstat')): () => boolean {
  let seen: readonly (string | undefined)[] = [];
  return () => {
    const kills = /^oom_kill (\d+)$/m.exec(vmstat?.read() ?? '')?.[1];
    // The host's counter rises just before that of the cgroup, so each change is reported twice.
    const isQuiet = kills !== undefined && seen[0] === kills && seen[1] === kills;
    seen = [kills, seen[0]];
    return !isQuiet;
  };
}

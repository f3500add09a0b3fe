import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** v2 and v1 (cgroup-v2.rst, cgroup-v1/memory.rst): both have a line `oom_kill N`. */
const files = ['memory.events', 'memory.oom_control'];

/** Returns the number of OOM kills since the cgroup was created, or null if the kernel does not report it. */
export function oomKillsOf(folder: string): number | null {
  for (const file of files) {
    // An exception costs more than the read, and this runs for each container every second.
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

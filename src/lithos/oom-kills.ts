import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** v2 and v1 (cgroup-v2.rst, cgroup-v1/memory.rst): both have a line `oom_kill N`. */
const files = ['memory.events', 'memory.oom_control'];

/** How many processes of a cgroup the kernel has killed for want of memory since it was made; null: it does not tell. */
export function oomKillsOf(folder: string): number | null {
  for (const file of files) {
    try {
      const kills = /^oom_kill (\d+)$/m.exec(readFileSync(join(folder, file), 'utf8'))?.[1];
      if (kills !== undefined) return Number(kills);
    } catch {
      // The other version, or no memory controller.
    }
  }
  return null;
}

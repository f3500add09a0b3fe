import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The cgroup of the knots, beside those of their containers. */
export const supervisorLeaf = 'supervisor.scope';

export function processesOf(dir: string): readonly string[] {
  try {
    return readFileSync(join(dir, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean);
  } catch {
    return [];
  }
}

export function joinCgroup(dir: string, pids: readonly string[]): void {
  mkdirSync(dir, { recursive: true });
  for (const pid of pids) {
    try {
      writeFileSync(join(dir, 'cgroup.procs'), pid);
    } catch (error) {
      // ESRCH means that the process has exited.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}

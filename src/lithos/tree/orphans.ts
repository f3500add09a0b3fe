import { readFileSync } from 'node:fs';
import { containerAddon } from '../../native/container.ts';

/**
 * Reaps exited children that this program did not start, and returns the number still running. These are orphans
 * reparented to pid 1 of a namespace, and children from before a re-exec. Node waits only for its own children.
 */
export function reapOrphans(known: ReadonlySet<number>): number {
  let living = 0;
  for (const pid of children()) {
    if (!known.has(pid) && !containerAddon().reap(pid)) living += 1;
  }
  return living;
}

/** Lists the children of the main thread, which adopts orphans and starts all processes (proc_pid_task_children(5)). */
function children(): readonly number[] {
  try {
    const text = readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8');
    return text.trim().split(' ').filter(Boolean).map(Number);
  } catch {
    return [];
  }
}

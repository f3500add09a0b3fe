import { readFileSync } from 'node:fs';

/**
 * Returns the start time of a process in clock ticks since boot (proc_pid_stat(5), field 22). Together with the pid, it
 * identifies a process until the next boot. Returns null for a missing process or a zombie.
 */
export function startTimeOf(pid: number): number | null {
  try {
    return parseStartTime(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return null;
  }
}

/** The name in field 2 may hold anything, so fields are counted from its last parenthesis. */
export function parseStartTime(stat: string): number | null {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0];
  const startTime = Number(fields[19]);
  if (state === 'Z' || state === 'X' || fields.length < 20 || !Number.isSafeInteger(startTime)) return null;
  return startTime;
}

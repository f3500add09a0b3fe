import { readlinkSync } from 'node:fs';
import { setPriority } from 'node:os';

/** On a scale from 0 to 19. If the processor is busy, this thread gets about a tenth of it. */
const niceness = 10;

/**
 * Lowers the priority of the current thread, so that the control loop and the scanner run first. On Linux each thread
 * has its own nice value.
 */
export function yieldToOthers(): void {
  try {
    const thread = Number(readlinkSync('/proc/thread-self').split('/').at(-1));
    setPriority(thread, niceness);
  } catch {
    // Without /proc or permission, all threads keep the same priority.
  }
}

import { writeFileSync } from 'node:fs';

/**
 * Sets the name that top and pgrep show, of which Linux keeps 15 bytes. Node.js 24 calls every process "MainThread".
 * `process.title` would also overwrite the command line.
 */
export function nameProcess(name: string): void {
  if (process.platform !== 'linux') return;
  try {
    writeFileSync('/proc/self/comm', name);
  } catch {
    // /proc is missing or read-only. The name is only for people.
  }
}

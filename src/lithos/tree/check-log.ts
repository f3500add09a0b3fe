// Writes a note or the problem of a check into the log of its instance. A problem goes there if its text may quote a secret.
import { closeSync, constants, openSync, writeSync } from 'node:fs';
import { instanceLogOf } from '../logs/instance-log.ts';

/** The knot creates the file, and appends to it at the same time. */
export function logCheck(stdioLogDir: string, name: string, problem: string, nowMs: number): void {
  const file = instanceLogOf(stdioLogDir, name);
  if (file === null) return;
  const fd = openSync(file, constants.O_WRONLY | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    writeSync(fd, `${new Date(nowMs).toISOString()} [check] ${problem}\n`);
  } finally {
    closeSync(fd);
  }
}

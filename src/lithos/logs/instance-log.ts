import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { LogLimit, MasterConfig } from '../config/master-config.ts';

/** Where the output of containers is stored, and how much of it. */
export type LogPlace = Pick<MasterConfig, 'stdioLogDir' | 'logLimit'>;

/** `SANDBOX/PROCESS.N`; runs of commands are called `SANDBOX/cmd.NAME.PID`. */
const instancePattern = /^[\w@-]+\/[\w-]+\.\d+$/;

/** The log of one instance; null for a run of a command, which prints to its caller. native/knot/instance_log.hpp. */
export function instanceLogOf(stdioLogDir: string, name: string): string | null {
  return instancePattern.test(name) ? join(stdioLogDir, `${name}.log`) : null;
}

/** The log that all instances of a sandbox share: their lines as they were written. */
export function sharedLogOf(stdioLogDir: string, sandbox: string): string {
  return join(stdioLogDir, `${sandbox}.log`);
}

/**
 * The log settings passed to a knot at start. They are not part of the instance's definition, so changing them restarts
 * no container.
 */
export function logWords({ stdioLogDir, logLimit }: LogPlace, name: string): readonly string[] {
  const file = instanceLogOf(stdioLogDir, name);
  return [...(file === null ? [] : ['instance-log', file]), ...limitWords(logLimit)];
}

function limitWords({ bytes, files }: LogLimit): readonly string[] {
  return bytes === null ? [] : ['output-most-bytes', `${bytes}`, 'output-files', `${files}`];
}

/** Never throws: a knot reports a log that it cannot open, and still runs its container. */
export function makeLogFolder(stdioLogDir: string, name: string): void {
  const file = instanceLogOf(stdioLogDir, name);
  if (file === null) return;
  try {
    mkdirSync(dirname(file), { recursive: true });
  } catch {
    // See above.
  }
}

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { packageRoot } from '../../src/native/load.ts';

const agent = '--reuid=65534 --clear-groups --regid=65534 --inh-caps=+dac_read_search --ambient-caps=+dac_read_search';

/** Runs `stellwerk` like the agent: without root, but with the capability to read all files. Returns its output. */
export function runAsAgent(words: readonly string[]): Buffer {
  const program = join(packageRoot(), 'bin/stellwerk.js');
  return execFileSync('setpriv', [...agent.split(' '), process.execPath, program, ...words]);
}

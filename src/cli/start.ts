// dist/start.cjs, which bin/stellwerk.js loads. It runs a frequent command without the loader of ES modules, which is
// slow to start. main.ts handles all other cases.
import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import { nameProcess } from '../base/process-name.ts';
import { bundleOf } from './program/bundles.ts';
import type { CommandName } from './program/names.ts';

/** As Node.js does for an ES module whose top-level await never ends. */
const unsettledCode = 13;

/** False if it has started nothing. */
export function startFrequentCommand(): boolean {
  const [, program = '', name = '', ...args] = process.argv;
  const isUsual =
    basename(program, '.js') === 'stellwerk' &&
    args[0] !== '_compgen' &&
    process.platform === 'linux' &&
    existsSync(new URL(`../prebuilds/linux-${process.arch}`, import.meta.url));
  const bundle = isUsual ? bundleOf(name) : null;
  if (bundle === null) return false;
  nameProcess('stellwerk');
  failUnlessSettled(bundle.runCommand(name as CommandName, args));
  return true;
}

/** Node.js would exit with 0 if a command waited for something that can never happen. */
export function failUnlessSettled(work: Promise<unknown>): void {
  const fail = (): void => {
    process.exitCode ??= unsettledCode;
  };
  process.on('beforeExit', fail);
  void work.finally(() => process.off('beforeExit', fail));
}

// Creates V8's code cache of the vagga program, dist/vagga.cjs.cache, for the Node.js in a package. It makes each
// command 50 ms faster.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, succeeds } from '../run.mjs';
import { compileVagga } from '../vagga-program.mjs';
import { architectures, ownArchitecture } from './architectures.mjs';

// These make the output reproducible. Otherwise V8 uses random numbers in its hashes and may discard functions.
const flags = ['--hash-seed=1', '--random-seed=1', '--no-flush-bytecode'];

/**
 * Loaded before the program. V8 refuses a cache that was written with other flags, and stores the path of the script.
 */
const preload = `const vm = require('node:vm');
const v8 = require('node:v8');
const filename = '/usr/lib/stellwerk/dist/vagga.cjs';
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, { ...options, filename });
  }
};
process.on('exit', () => {
  for (const flag of ['--hash-seed=0', '--random-seed=0', '--flush-bytecode']) v8.setFlagsFromString(flag);
});
`;

/**
 * `folder`: a program written by writeProgram(). If this machine cannot run its Node.js, prints a message and
 * continues.
 */
export async function compileProgram(folder, architecture) {
  const emulator = emulatorOf(architecture);
  if (emulator === undefined) {
    process.stdout.write(`qemu-user-static is missing: vagga starts 50 ms later on ${architecture}\n`);
    return;
  }
  const work = join(root, 'build', 'package', `compile-${architecture}`);
  const node = join(work, 'node');
  mkdirSync(work, { recursive: true });
  writeFileSync(join(work, 'preload.cjs'), preload);
  const words = [...emulator, join(folder, 'bin', 'node'), ...flags, '--require', join(work, 'preload.cjs')];
  writeFileSync(node, `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`, { mode: 0o755 });
  await compileVagga({ folder, node });
  rmSync(work, { recursive: true });
}

/** The command that runs programs of this architecture; undefined: there is none. */
function emulatorOf(architecture) {
  if (architecture === ownArchitecture()) return [];
  const { triplet, qemu } = architectures[architecture];
  const libraries = `/usr/${triplet}`;
  return existsSync(libraries) && succeeds(qemu, ['--version']) ? [qemu, '-L', libraries] : undefined;
}

// Creates V8's code caches of vagga and of the frequent commands, for the Node.js in a package.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cacheCommands } from '../code-caches.mjs';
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
const { basename } = require('node:path');
process.execArgv = [];
vm.Script = class extends vm.Script {
  constructor(source, options) {
    // A copy, because V8 would also store the text of which the name is a slice.
    const filename = Buffer.from('/usr/lib/stellwerk/dist/' + basename(options.filename)).toString();
    super(source, { ...options, filename });
  }
  createCachedData() {
    for (const flag of ['--hash-seed=0', '--random-seed=0', '--flush-bytecode']) v8.setFlagsFromString(flag);
    return super.createCachedData();
  }
};
`;

/**
 * `folder`: a program written by writeProgram(). If this machine cannot run its Node.js, prints a message and
 * continues.
 */
export async function compileProgram(folder, architecture) {
  const emulator = emulatorOf(architecture);
  if (emulator === undefined) {
    process.stdout.write(`qemu-user-static is missing: commands start up to 50 ms later on ${architecture}\n`);
    return;
  }
  const work = join(root, 'build', 'package', `compile-${architecture}`);
  const node = join(work, 'node');
  mkdirSync(work, { recursive: true });
  writeFileSync(join(work, 'preload.cjs'), preload);
  const words = [...emulator, join(folder, 'bin', 'node'), ...flags, '--require', join(work, 'preload.cjs')];
  writeFileSync(node, `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(' ')} "$@"\n`, { mode: 0o755 });
  await Promise.all([compileVagga({ folder, node }), cacheCommands({ folder, node })]);
  rmSync(work, { recursive: true });
}

/** The command that runs programs of this architecture; undefined: there is none. */
function emulatorOf(architecture) {
  if (architecture === ownArchitecture()) return [];
  const { triplet, qemu } = architectures[architecture];
  const libraries = `/usr/${triplet}`;
  return existsSync(libraries) && succeeds(qemu, ['--version']) ? [qemu, '-L', libraries] : undefined;
}

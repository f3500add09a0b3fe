// Compiles native/base/precompiled.hpp for the makefiles of node-gyp, which halves the time of a first build. GCC finds
// the result before the header itself, and ignores it if it was compiled with other options.
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { runQuietly } from './run.mjs';

/** Any file that is compiled with the most common options. */
const example = 'Release/obj.target/scanner/build/batches/scanner-1.o';
const header = 'base/precompiled.hpp';

export async function precompileHeaders(build, options) {
  const dryRun = spawnSync('make', ['-n', '-B', 'V=1', 'BUILDTYPE=Release', '-C', build, example], {
    ...options,
    encoding: 'utf8',
  });
  const command = dryRun.stdout.split('\n').find((line) => /^\S+ -o \S+scanner-1\.o /.test(line));
  // Optional, because the build works without it.
  if (command === undefined) return;
  const [compiler, ...words] = command.replaceAll("'", '').split(/\s+/);
  // The options that GCC compares, and macros that affect standard headers.
  const shared = words.filter((word) => /^-(f|m|O|std=|pthread$|D_)/.test(word));
  mkdirSync(join(build, 'base'), { recursive: true });
  const own = ['-x', 'c++-header', `../native/${header}`, '-o', `${header}.gch`];
  await runQuietly(compiler, ['-w', ...shared, ...own], { ...options, cwd: build });
}

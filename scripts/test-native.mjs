// Runs the GoogleTest unit tests of the C++ code with AddressSanitizer and UndefinedBehaviorSanitizer.
import { appendFileSync, existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { cmake } from './prerequisites.mjs';
import { run, succeeds } from './run.mjs';

/** Returns false if a test failed. */
export function testNative() {
  const installed = ['/usr/lib', '/usr/lib64', '/usr/local/lib'].some(
    (folder) => existsSync(`${folder}/cmake/GTest`) || existsSync(`${folder}/${tuple()}/cmake/GTest`),
  );
  if (!installed) {
    const line = 'native unit tests: GoogleTest is missing (apt-get install libgtest-dev)\n';
    process.stdout.write(`SKIPPED ${line}`);
    if (process.env.STELLWERK_SKIPPED) appendFileSync(process.env.STELLWERK_SKIPPED, line);
    return true;
  }
  const program = cmake();
  const jobs = String(availableParallelism());
  run(
    program,
    [
      '-S',
      '.',
      '-B',
      'build/asan',
      '-DCMAKE_BUILD_TYPE=Debug',
      '-DSTELLWERK_TESTS=ON',
      '-DSTELLWERK_SANITIZE=address,undefined',
      '-DCMAKE_UNITY_BUILD=ON',
    ],
    { quiet: true },
  );
  run(program, ['--build', 'build/asan', '--parallel', jobs], { quiet: true });
  // ctest is in the same folder as cmake.
  return succeeds(
    program.replace(/cmake$/, 'ctest'),
    ['--test-dir', 'build/asan', '--output-on-failure', '--parallel', jobs],
    'inherit',
  );
}

function tuple() {
  return process.arch === 'arm64' ? 'aarch64-linux-gnu' : 'x86_64-linux-gnu';
}

if (process.argv[1] === import.meta.filename && !testNative()) process.exitCode = 1;

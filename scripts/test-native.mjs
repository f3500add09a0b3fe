// Runs the GoogleTest unit tests of the C++ code with AddressSanitizer and UndefinedBehaviorSanitizer.
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { runInBackground } from './background.mjs';
import { cmake } from './prerequisites.mjs';
import { root, succeeds } from './run.mjs';
import { nativeSkips } from './tests/skipped.mjs';

const folder = 'build/asan';
const jobs = String(availableParallelism());

/** Builds the tests. Resolves to null if GoogleTest is missing. */
async function buildNativeTests() {
  const installed = ['/usr/lib', '/usr/lib64', '/usr/local/lib'].some(
    (lib) => existsSync(`${lib}/cmake/GTest`) || existsSync(`${lib}/${tuple()}/cmake/GTest`),
  );
  if (!installed) return null;
  const options = [
    '-DCMAKE_BUILD_TYPE=Debug',
    // Reports of the sanitizers need only line numbers, which compile faster than full debug information.
    '-DCMAKE_CXX_FLAGS_DEBUG=-g1',
    '-DSTELLWERK_TESTS=ON',
    '-DSTELLWERK_SANITIZE=address,undefined',
    '-DCMAKE_UNITY_BUILD=ON',
  ];
  const configured = await runInBackground(cmake(), ['-S', '.', '-B', folder, ...options]);
  return configured.passed ? runInBackground(cmake(), ['--build', folder, '--parallel', jobs]) : configured;
}

/** `built`: the result of buildNativeTests(). Returns false if the build or a test failed. */
function runNativeTests(built) {
  if (built === null) {
    noteSkip({ what: 'native unit tests', reason: 'GoogleTest is missing (apt-get install libgtest-dev)' });
    return true;
  }
  if (!built.passed) {
    process.stderr.write(built.output);
    return false;
  }
  const passed = succeeds('ctest', ['--test-dir', folder, '--output-on-failure', '--parallel', jobs], 'inherit');
  // Only this log has the reasons.
  const log = join(root, folder, 'Testing/Temporary/LastTest.log');
  if (existsSync(log)) for (const skip of nativeSkips(readFileSync(log, 'utf8'))) noteSkip(skip);
  return passed;
}

/** @param {{ what: string, reason: string }} skip */
function noteSkip({ what, reason }) {
  process.stdout.write(`SKIPPED ${what}: ${reason}\n`);
  if (process.env.STELLWERK_SKIPPED) appendFileSync(process.env.STELLWERK_SKIPPED, `native\t${what}\t${reason}\n`);
}

function tuple() {
  return process.arch === 'arm64' ? 'aarch64-linux-gnu' : 'x86_64-linux-gnu';
}

if (process.argv[1] === import.meta.filename && !runNativeTests(await buildNativeTests())) process.exitCode = 1;

// Builds and runs the libFuzzer targets of the C++ parsers: native/*/fuzz/NAME.cc.
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { cmake } from './prerequisites.mjs';
import { root, run, succeeds } from './run.mjs';

export function nativeFuzzers() {
  return readdirSync(join(root, 'native'), { recursive: true })
    .filter((path) => /^[^/]+\/fuzz\/[^/]+\.cc$/.test(path))
    .map((path) => ({ path: `native/${path}`, name: basename(path, '.cc') }));
}

/** Returns false if a fuzzer found a fault. Inputs that reached new code stay in build/fuzz/corpus for the next run. */
export function fuzzNative(fuzzers, { seconds, seed }) {
  const names = fuzzers.map(({ name }) => name);
  if (!succeeds('clang++', ['--version'])) {
    process.stdout.write(`SKIPPED fuzzers ${names.join(', ')}: clang is missing (apt-get install clang)\n`);
    return true;
  }
  const options = [
    '-DCMAKE_BUILD_TYPE=RelWithDebInfo',
    '-DCMAKE_CXX_COMPILER=clang++',
    '-DSTELLWERK_FUZZ=ON',
    '-DSTELLWERK_SANITIZE=address,undefined',
  ];
  run(cmake(), ['-S', '.', '-B', 'build/fuzz', ...options], { quiet: true });
  const targets = names.map((name) => `fuzz_${name}`);
  const jobs = String(availableParallelism());
  run(cmake(), ['--build', 'build/fuzz', '--parallel', jobs, '--target', ...targets], { quiet: true });
  let passed = true;
  for (const name of names) {
    const corpus = join(root, 'build/fuzz/corpus', name);
    mkdirSync(corpus, { recursive: true });
    process.stdout.write(`${name}: ${seconds} s\n`);
    // 0 means a random seed.
    const limits = [`-max_total_time=${seconds}`, `-seed=${seed >>> 0 || 1}`, '-timeout=10', '-rss_limit_mb=2048'];
    const args = [...limits, '-verbosity=0', `-artifact_prefix=build/fuzz/${name}-`, corpus];
    const { status, stderr } = spawnSync(join(root, 'build/fuzz/fuzz', name), args, { cwd: root, encoding: 'utf8' });
    if (status === 0) continue;
    process.stderr.write(stderr);
    passed = false;
  }
  return passed;
}

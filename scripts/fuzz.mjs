// npm run fuzz -- [--seconds N] [--seed SEED] [NAME…]
// Repeats the property tests of the files whose path contains a NAME with new seeds, then runs the fuzzers of the C++
// parsers (native/*/fuzz/NAME.cc). A failure prints the seed and the smallest failing input.
import { readdirSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildAll, buildTools } from './build.mjs';
import { fuzzNative, nativeFuzzers } from './fuzz-native.mjs';
import { fail, root, succeeds } from './run.mjs';
import { tierOf } from './tests/tiers.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { seconds: { type: 'string', default: '60' }, seed: { type: 'string' } },
});
const seconds = wholeNumber('seconds', values.seconds);
// The seed of a property is a signed number of 32 bits.
const seed = values.seed === undefined ? Date.now() & 0x7fffffff : wholeNumber('seed', values.seed);

function wanted(path) {
  return positionals.length === 0 || positionals.some((name) => path.includes(name));
}
const files = readdirSync(join(root, 'test'), { recursive: true })
  .map((name) => join('test', name))
  .filter((path) => path.endsWith('.test.ts') && ['unit', 'integration'].includes(tierOf(path).name) && wanted(path))
  .map((path) => ({ path, properties: readFileSync(join(root, path), 'utf8').split('fc.assert(').length - 1 }))
  .filter(({ properties }) => properties > 0);
const fuzzers = nativeFuzzers().filter(({ path }) => wanted(path));
if (files.length + fuzzers.length === 0)
  fail(`no property test and no fuzzer has ${positionals.join(' or ')} in its path`);

const properties = files.reduce((sum, file) => sum + file.properties, 0);
const share = (seconds * 1000) / (properties + fuzzers.length);
process.stdout.write(`seed ${seed}: ${properties} properties, ${fuzzers.length} fuzzers of C++ parsers\n`);
let passed = true;
if (files.length > 0) {
  await buildAll();
  await buildTools();
  // Files run in parallel, and the properties of one file one after the other.
  process.env.STELLWERK_FUZZ_MS = String(Math.ceil(share * Math.min(files.length, availableParallelism())));
  process.env.STELLWERK_FUZZ_SEED = String(seed);
  const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  const args = ['run', '--testTimeout', '0', ...files.map(({ path }) => path)];
  passed = succeeds(process.execPath, [vitest, ...args], 'inherit');
}
if (fuzzers.length > 0) passed = fuzzNative(fuzzers, { seconds: Math.ceil(share / 1000), seed }) && passed;
if (!passed) fail(`see above; \`npm run fuzz -- --seed SEED NAME\` repeats it with the seed of the failure`);

function wholeNumber(name, text) {
  const number = Number(text);
  if (!/^-?\d+$/.test(text) || (name === 'seconds' && number < 1) || (number | 0) !== number) {
    fail(`--${name} ${text}: expected a whole number${name === 'seconds' ? ' of at least 1' : ' of 32 bits'}`);
  }
  return number;
}

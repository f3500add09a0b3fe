// npm test: builds what is missing, then runs the native, unit, system and package tests, and ends with a list of what was
// skipped. Arguments are passed to vitest. The examples have their own command, `npm run test:examples`, because they
// install distributions.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { fail, root, succeeds } from './run.mjs';
import { skippedSummary } from './skipped.mjs';
import { testNative } from './test-native.mjs';

await buildAll();
await buildTools();
const folder = mkdtempSync(join(tmpdir(), 'stellwerk-tests-'));
// The tests add their lines to it: test/support/skipped.ts.
const skipped = join(folder, 'skipped');
writeFileSync(skipped, '');
process.env.STELLWERK_SKIPPED = skipped;
const args = process.argv.slice(2);
// The other tests run even after a failure, and either failure makes the whole run fail.
const nativePassed = args.length > 0 || testNative();
const suites = args.some((arg) => arg.startsWith('--project'))
  ? []
  : ['unit', 'vagga', 'system', 'packages'].flatMap((name) => ['--project', name]);
const vitest = join(root, 'node_modules', 'vitest', 'vitest.mjs');
process.env.STELLWERK_FAILED = join(folder, 'failed');
writeFileSync(process.env.STELLWERK_FAILED, '[]');
const reporters = ['--reporter=default', `--reporter=${join(root, 'scripts', 'failed-files.mjs')}`];
const run = (words) => succeeds(process.execPath, [vitest, 'run', ...suites, ...words], 'inherit');
const passed = args.length > 0 ? run(args) : run(reporters) || passesAgain();
process.stdout.write(skippedSummary(readFileSync(skipped, 'utf8')));
rmSync(folder, { recursive: true });
if (!passed) fail('tests failed; see above');
if (!nativePassed) fail('native unit tests failed; see above, or run npm run test:native');

/** Tests of real daemons depend on timing. Whole files run again, because their tests build on each other. */
function passesAgain() {
  const files = JSON.parse(readFileSync(process.env.STELLWERK_FAILED, 'utf8'));
  if (files.length === 0 || files.length > 3 || !run(files)) return false;
  process.stdout.write(`\nFLAKY: these files failed and then passed. Find the cause:\n  ${files.join('\n  ')}\n`);
  return true;
}

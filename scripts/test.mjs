// npm test: builds what is missing, then runs the unit, system, package and native tests. It ends with the slowest files,
// the time of each project and a list of what was skipped. Arguments are passed to vitest. The examples have their own
// command, `npm run test:examples`, because they install distributions.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { fail, root } from './run.mjs';
import { skippedSummary } from './skipped.mjs';
import { buildNativeTests, runNativeTests } from './test-native.mjs';
import { preparePackageTests } from './test-packages.mjs';
import { timesSummary } from './test-times.mjs';

const withoutPackages = ['unit', 'vagga', 'system*'];

await buildAll();
await buildTools();
const folder = mkdtempSync(join(tmpdir(), 'stellwerk-tests-'));
// test/support/skipped.ts and test-times.mjs add their lines to these files.
const skipped = listFile('STELLWERK_SKIPPED');
const times = listFile('STELLWERK_TIMES');
const args = process.argv.slice(2);
const results = args.length > 0 ? await runChosen() : await runAll();
process.stdout.write(timesSummary(readFileSync(times, 'utf8')) + skippedSummary(readFileSync(skipped, 'utf8')));
rmSync(folder, { recursive: true });
const failed = Object.keys(results).filter((part) => !results[part]);
if (failed.length > 0) fail(`${failed.join(' and ')} failed; see above`);

async function runChosen() {
  const projects = args.some((arg) => arg.startsWith('--project')) ? [] : [...withoutPackages, 'packages'];
  return { tests: await vitest(projects, args) };
}

/**
 * The builds that later parts need run in the background, where they use the CPU time that waiting tests leave. Each
 * part runs even if an earlier one has failed.
 */
async function runAll() {
  const packages = preparePackageTests();
  const native = buildNativeTests();
  return {
    tests: await vitest(withoutPackages),
    'package tests': shown(await packages) && (await vitest(['packages'])),
    'native unit tests': runNativeTests(await native),
  };
}

function shown({ passed, output }) {
  process.stdout.write(output);
  return passed;
}

/** Does not block, so that the jobs in the background can start their next steps. */
async function vitest(projects, words = []) {
  const reporters = [
    ...(words.some((word) => word.startsWith('--reporter')) ? [] : ['default']),
    join(root, 'scripts', 'test-times.mjs'),
  ];
  const options = [...projects.map((name) => `--project=${name}`), ...reporters.map((name) => `--reporter=${name}`)];
  const program = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  const child = spawn(process.execPath, [program, 'run', ...options, ...words], { cwd: root, stdio: 'inherit' });
  const [code] = await once(child, 'exit');
  return code === 0;
}

function listFile(variable) {
  const file = join(folder, variable);
  writeFileSync(file, '');
  process.env[variable] = file;
  return file;
}

// node scripts/test.mjs SUITE[,SUITE] [ARGUMENT]...: builds what is missing, runs the suites of test-suites.mjs, and prints a
// summary. The arguments go to Vitest. If they select tests, they select among those of all suites.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { cacheDaemonsOfTests } from './code-caches.mjs';
import { fail, root, succeeds } from './run.mjs';
import { readSkips, skippedSummary, unexpectedSkips, unexpectedSummary } from './skipped.mjs';
import { buildNativeTests } from './test-native.mjs';
import { preparePackageTests } from './test-packages.mjs';
import { notRunSummary, suites } from './test-suites.mjs';
import { readRecords, timesSummary } from './test-times.mjs';
import { useTestTools } from './test-tools.mjs';

const [list = '', ...args] = process.argv.slice(2);
const names = list.split(',');
if (!names.every((name) => name in suites)) fail(`the first argument names suites: ${Object.keys(suites).join(', ')}`);
await buildAll();
await Promise.all([buildTools(), cacheDaemonsOfTests()]);
useTestTools();
// The build installs Vitest.
const { filter, options } = (await import('vitest/node')).parseCLI(['vitest', 'run', ...args]);
const isWhole = filter.length === 0 && options.project === undefined && options.testNamePattern === undefined;

// test/support/skipped.ts and test-times.mjs add their lines to these files.
const endSkips = startList('STELLWERK_SKIPPED', 'skipped.tsv');
const endTimes = startList('STELLWERK_TIMES', 'times.jsonl');
const results = isWhole && names.includes('system') ? await runWithSystem() : { tests: await vitest(projects()) };
const times = endTimes();
const skips = readSkips(endSkips(), readRecords(times));
const unexpected = isWhole && process.env.CI ? unexpectedSkips(skips) : [];
process.stdout.write(timesSummary(times) + skippedSummary(skips) + unexpectedSummary(unexpected));
if (isWhole) process.stdout.write(notRunSummary(names));
const failed = Object.keys(results).filter((part) => !results[part]);
if (unexpected.length > 0) failed.push('the check of skipped tests');
if (failed.length > 0) fail(`${failed.join(' and ')} failed; see above`);

/** @returns {string[]} */
function projects() {
  if (options.project !== undefined) return [];
  // The examples install distributions, so a word such as `vagga` must not select them.
  const examples = filter.some((word) => word.includes('test/examples')) ? ['examples'] : [];
  const chosen = isWhole || names.includes('examples') ? names : ['quick', 'system', ...examples];
  return chosen.flatMap((name) => suites[name].projects);
}

/**
 * The builds that later parts need run in the background, where they use the CPU time that waiting tests leave. Each
 * part runs even if an earlier one has failed.
 * @returns {Promise<Record<string, boolean>>}
 */
async function runWithSystem() {
  const packages = preparePackageTests();
  const native = (options.shard ?? '1/1').startsWith('1/') ? buildNativeTests() : null;
  const passed = names.includes('quick') ? [await vitest(suites.quick.projects)] : [];

  // One Vitest has one queue of files, so it cannot reserve a worker for a project.
  const waiting = captured(vitestWords(['system-waiting']));
  passed.push(await vitest(['system']), shown(await waiting));
  const apart = [...suites.quick.projects, 'system', 'system-waiting', 'packages', 'guest'];
  passed.push(await vitest(projects().filter((name) => !apart.includes(name))));

  const hasPackages = shown(await packages);
  const nativeTests = native?.then(() => captured([process.execPath, join(root, 'scripts/test-native.mjs')]));
  return {
    tests: !passed.includes(false),
    'package tests': hasPackages && (await vitest(['packages', 'guest'])),
    'native unit tests': nativeTests === undefined || shown(await nativeTests),
  };
}

function shown({ passed, output }) {
  process.stdout.write(output);
  return passed;
}

/**
 * Does not block, so that the jobs in the background can start their next steps.
 * @param {readonly string[]} chosen Projects.
 * @returns {Promise<boolean>}
 */
async function vitest(chosen) {
  const [program, ...words] = vitestWords(chosen);
  const [code] = await once(spawn(program, words, { cwd: root, stdio: 'inherit' }), 'exit');
  return code === 0;
}

/**
 * @param {readonly string[]} chosen Projects.
 * @returns {string[]}
 */
function vitestWords(chosen) {
  const reporters = [
    ...(args.some((word) => word.startsWith('--reporter')) ? [] : ['default']),
    join(root, 'scripts', 'test-times.mjs'),
  ];
  const words = [...chosen.map((name) => `--project=${name}`), ...reporters.map((name) => `--reporter=${name}`)];
  const program = join(root, 'node_modules', 'vitest', 'vitest.mjs');
  return [...batchPolicy(), process.execPath, program, 'run', ...words, ...args];
}

/**
 * Collects the output in a file. A pipe would stay open for as long as any process of a failed test remains.
 * @param {readonly string[]} command
 * @returns {Promise<{ passed: boolean, output: string }>}
 */
async function captured([program, ...words]) {
  const file = join(root, 'test-results', `output.${process.pid}`);
  const fd = openSync(file, 'w');
  const [code] = await once(spawn(program, words, { cwd: root, stdio: ['ignore', fd, fd] }), 'exit');
  closeSync(fd);
  const output = readFileSync(file, 'utf8');
  rmSync(file);
  return { passed: code === 0, output };
}

/**
 * Under this policy of the scheduler, a process that wakes does not interrupt a running one. The daemons of the tests wake
 * often, so it saves two fifths of the context switches.
 * @returns {string[]} Words to put before a command.
 */
function batchPolicy() {
  const words = ['--batch', '0'];
  return succeeds('chrt', [...words, 'true']) ? ['chrt', ...words] : [];
}

/**
 * Names an empty file in a variable. Each run has its own file until it ends, because runs may overlap.
 * @param {string} variable
 * @param {string} ending
 * @returns {() => string} Keeps the file in test-results, and returns its text.
 */
function startList(variable, ending) {
  const folder = join(root, 'test-results');
  const kept = join(folder, `${isWhole ? names.at(-1) : 'selected'}-${ending}`);
  const file = `${kept}.${process.pid}`;
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, '');
  process.env[variable] = file;
  return () => {
    const text = readFileSync(file, 'utf8');
    renameSync(file, kept);
    return text;
  };
}

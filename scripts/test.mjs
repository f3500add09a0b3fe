// node scripts/test.mjs SUITE [ARGUMENT]...: builds what is missing, runs tests, records their results, and prints a report.
import { availableParallelism } from 'node:os';
import { join, resolve } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { cacheDaemonsOfTests } from './code-caches.mjs';
import { fail, root } from './run.mjs';
import { useTestTools } from './test-tools.mjs';
import { readOptions } from './tests/options.mjs';
import { pendingFiles, usualResult } from './tests/pending.mjs';
import { duration, leftOutSummary, summary } from './tests/report.mjs';
import { Results } from './tests/results.mjs';
import { Run } from './tests/run.mjs';
import { unexpectedSkips } from './tests/skipped.mjs';
import { changedPaths, readSource, recentChanges } from './tests/source.mjs';
import { filesOf, longEnv, suites } from './tests/suites.mjs';
import { tierOf } from './tests/tiers.mjs';
import { longestFirst, lookUp, readTimes, shardsOf, slowdownOf, withinBudget, writeTimes } from './tests/times.mjs';
import { usedBy } from './tests/uses.mjs';

const options = readOptions(process.argv.slice(2));
if (options.suite === 'long') Object.assign(process.env, longEnv);
const variant = options.suite === 'long' ? 'long' : 'usual';
const results = new Results(resolve(process.env.STELLWERK_TEST_RESULTS ?? join(root, 'test-results')));
const times = readTimes();
const timeOf = lookUp(times);
const checkout = readSource(root);
const isGate = options.suite === 'gate';
if (checkout === null && (isGate || options.resumes)) fail('this needs git, and a clone of the repository');

if (options.savesTimes) saveTimes();
else {
  const { fixed, selected } = chooseFiles();
  if (options.lists) process.stdout.write([...fixed, ...selected].map((file) => `${file}\n`).join(''));
  else await runFiles(fixed, selected);
}

/** @returns {{ fixed: string[], selected: string[] }} The gate runs the latter as far as the time allows. */
function chooseFiles() {
  const matching = filesOf(options.suite, options.filters);
  if (matching.length === 0)
    fail(`no file of "${suites[options.suite].command}" has ${options.filters.join(' or ')} in its path`);
  const files = shardsOf(matching, options.shard.count, timeOf)[options.shard.index];
  if (!isGate && !options.resumes) return { fixed: files, selected: [] };
  const pending = pendingFiles(new Map(files.map((file) => [file, usedBy(file)])), history());
  if (!isGate) {
    const passed = `${files.length - pending.size} of ${files.length} files have passed, and no later change selects them\n`;
    if (!options.lists) process.stdout.write(passed);
    return { fixed: [...pending.keys()], selected: [] };
  }
  // Otherwise, a second run of the same commit could pass by leaving out the file that has failed.
  const isFixed = (/** @type {string} */ file) =>
    tierOf(file).name === 'core' || history().resultOf(file)?.failed === true;
  const selected = [...pending.keys()].filter((file) => !isFixed(file));
  selected.sort((a, b) => pending.get(b) - pending.get(a) || timeOf(a).seconds - timeOf(b).seconds);
  return { fixed: files.filter(isFixed), selected };
}

/** @returns {import('./tests/pending.mjs').History} */
function history() {
  return {
    resultOf(file) {
      if (options.since !== undefined) return null;
      const long = results.of(file, 'long');
      return variant === 'long' ? long : usualResult(results.of(file, 'usual'), long);
    },
    changesSince(id) {
      const tested = results.source(id);
      return tested && changedPaths(tested, checkout.source);
    },
    recent: isGate ? recentPaths() : null,
  };
}

/** @returns {string[]} */
function recentPaths() {
  try {
    return recentChanges(root, options.since);
  } catch (error) {
    return fail(`cannot list the recent changes: ${error.stderr?.trim() ?? error.message}`);
  }
}

/**
 * @param {readonly string[]} fixed
 * @param {readonly string[]} selected
 */
async function runFiles(fixed, selected) {
  await buildAll();
  await Promise.all([buildTools(), cacheDaemonsOfTests()]);
  useTestTools();
  const run = new Run({ words: options.vitestWords, isVerbose: options.isVerbose }, timeOf, recorder());
  await run.add(longestFirst(fixed, timeOf));
  if (isGate) await runWithinBudget(run, selected);

  const { outcomes } = run;
  // The name has skipped the other tests.
  if (options.isPartial) for (const outcome of outcomes) outcome.skips = outcome.skips.filter((skip) => !skip.isSilent);
  const forbidden = process.env.CI ? unexpectedSkips(outcomes.flatMap(({ skips }) => skips)) : [];
  process.stdout.write(summary(outcomes, forbidden, process.uptime()));
  if (outcomes.some(({ failed }) => failed) || forbidden.length > 0) process.exitCode = 1;
  else if (options.isPartial && !outcomes.some(({ tests }) => tests.some(({ state }) => state === 'passed')))
    fail('no test has run; check the name');
}

/** @returns {(outcome: import('./tests/job.mjs').Outcome) => void} */
function recorder() {
  // Each of these replaces a part of what is tested.
  const replacing = ['STELLWERK_PACKAGES', 'STELLWERK_OTHER_BUILD', 'STELLWERK_SUITE', 'STELLWERK_NGINX'];
  if (checkout === null || options.isPartial || replacing.some((name) => process.env[name])) return () => {};
  const tested = { variant, source: results.addSource(checkout.source), commit: checkout.commit };
  return (outcome) => results.add({ ...outcome, ...tested, at: new Date().toISOString() });
}

/**
 * @param {Run} run
 * @param {readonly string[]} selected
 */
async function runWithinBudget(run, selected) {
  const secondsLeft = () => (options.seconds - process.uptime()) / slowdownOf(run.outcomes, times);
  const taken = withinBudget(selected, secondsLeft(), timeOf, availableParallelism());
  const left = duration(Math.max(0, options.seconds - process.uptime()));
  process.stdout.write(`The changes select ${selected.length} further files. ${taken.length} fit into ${left}.\n`);
  await run.add(taken, (file) => timeOf(file).seconds <= secondsLeft());
  const leftOut = selected.filter((file) => !run.outcomes.some((each) => each.file === file));
  process.stdout.write(leftOutSummary(leftOut));
}

function saveTimes() {
  const measured = filesOf('system', []).flatMap((file) => {
    const result = results.of(file, 'usual');
    if (result === null || result.failed) return times.has(file) ? [[file, times.get(file)]] : [];
    // The start of Vitest takes about a second.
    return [[file, { seconds: Math.ceil(result.ms / 1000) + 1, cpuSeconds: Math.ceil(result.cpuMs / 1000) + 1 }]];
  });
  writeTimes(new Map(measured));
}

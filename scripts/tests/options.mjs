// The command line of scripts/test.mjs.
import { relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { fail, root } from '../run.mjs';
import { suites } from './suites.mjs';

const usage = `usage: COMMAND -- [PART OF A PATH]... [OPTION]... [-- ARGUMENT FOR VITEST...]

  npm test               unit tests and the demonstration cluster; with a path, the matching tests of any tier
  npm run test:core      three installed hosts, the isolation of containers, and the C++ tests
  npm run test:gate      the core, and the system tests that recent changes select, as far as the time allows
  npm run test:system    the core and all system tests
  npm run test:long      more seeds, sizes and distributions, the guides, and QEMU
  npm run test:examples  the example projects of vagga

  --resume         leave out the files that have passed, unless later changes select them
  --list           print the files instead of running them
  --shard N/COUNT  run only one of COUNT parts
  -t NAME          run only the tests whose name matches; records no results
  -u, --update     rewrite snapshots and generated tables
  --verbose        print the output of Vitest instead of writing test-results/logs
  --save-times     write the times of the recorded results to test/times.tsv, and run nothing
  --seconds N      test:gate: the time for the whole run (default 1200)
  --since REV      test:gate: select by the changes since this revision, whatever has passed before
`;

/**
 * @typedef {object} Options
 * @property {string} suite
 * @property {string[]} filters
 * @property {string[]} vitestWords
 * @property {boolean} isPartial It may leave out tests of a file.
 * @property {{ index: number, count: number }} shard
 * @property {number} seconds
 * @property {string | undefined} since
 * @property {boolean} resumes
 * @property {boolean} lists
 * @property {boolean} isVerbose
 * @property {boolean} savesTimes
 */

/**
 * Exits after `--help` and after an error.
 * @param {readonly string[]} argv
 * @returns {Options}
 */
export function readOptions([suite = '', ...args]) {
  if (!Object.hasOwn(suites, suite)) fail(`the first argument names a suite: ${Object.keys(suites).join(', ')}`);
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const { values, positionals } = parse(args.slice(0, end));
  if (values.help) {
    process.stdout.write(usage);
    process.exit();
  }
  const [index, count] = (/^(\d+)\/(\d+)$/.exec(values.shard ?? '1/1') ?? []).slice(1).map(Number);
  if (!(index >= 1 && index <= count)) fail(`--shard is "${values.shard}"; give a part and their number, such as 1/4`);
  const seconds = Number(values.seconds ?? 1200);
  if (!Number.isFinite(seconds)) fail(`--seconds is "${values.seconds}"; give a number`);
  for (const name of ['seconds', 'since'])
    if (values[name] !== undefined && suite !== 'gate') fail(`--${name} is an option of "npm run test:gate"`);
  const selecting = [
    ...(values.testNamePattern === undefined ? [] : ['-t', values.testNamePattern]),
    ...args.slice(end + 1),
  ];
  return {
    suite,
    filters: positionals.map((word) => (/^\.{0,2}\//.test(word) ? relative(root, resolve(word)) : word)),
    vitestWords: [...selecting, ...(values.update ? ['--update'] : [])],
    isPartial: selecting.length > 0,
    shard: { index: index - 1, count },
    seconds,
    since: values.since,
    resumes: Boolean(values.resume),
    lists: Boolean(values.list),
    isVerbose: Boolean(values.verbose),
    savesTimes: Boolean(values['save-times']),
  };
}

/** @param {string[]} args */
function parse(args) {
  const [flag, text] = [{ type: 'boolean' }, { type: 'string' }];
  const options = {
    ...{ resume: flag, list: flag, verbose: flag, 'save-times': flag, shard: text, seconds: text, since: text },
    ...{ help: { ...flag, short: 'h' }, update: { ...flag, short: 'u' }, testNamePattern: { ...text, short: 't' } },
  };
  try {
    return parseArgs({ args, options, allowPositionals: true });
  } catch (error) {
    return fail(`${error.message.split('. ')[0]}\n${usage}`);
  }
}

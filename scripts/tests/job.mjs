// Runs test files in one process of Vitest, or the C++ tests, and keeps the output in a log.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { root, succeeds } from '../run.mjs';
import { makeFolder } from './folders.mjs';
import { recordsFd } from './reporter.mjs';
import { readSkips } from './skipped.mjs';
import { nativeTests } from './tiers.mjs';

/**
 * @typedef {import('./reporter.mjs').FileRecord} FileRecord
 * @typedef {FileRecord & { skips: import('./skipped.mjs').Skip[], log: string }} Outcome
 *
 * @typedef {object} JobOptions
 * @property {readonly string[]} words More arguments for Vitest.
 * @property {boolean} isVerbose The output goes to the terminal instead of the log.
 * @property {(record: FileRecord) => void} [onFile]
 */

/**
 * Under this policy of the scheduler, a process that wakes does not interrupt a running one. The daemons of the tests wake
 * often, so it saves two fifths of the context switches.
 */
const batchPolicy = succeeds('chrt', ['--batch', '0', 'true']) ? ['chrt', '--batch', '0'] : [];

/** @type {Set<import('node:child_process').ChildProcess>} */
const running = new Set();
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    for (const child of running) child.kill(signal);
    process.kill(process.pid, signal);
  });
}

/**
 * @param {string} name Of the log.
 * @param {readonly string[]} files
 * @param {JobOptions} options
 * @returns {Promise<Outcome[]>} One for each file.
 */
export async function runJob(name, files, { words, isVerbose, onFile }) {
  const log = join(root, 'test-results', 'logs', `${name}.log`);
  // test/support/skipped.ts adds its lines to this file.
  const skipList = `${log}.skipped-${process.pid}`;
  makeFolder(dirname(log));
  rmSync(log, { force: true });
  writeFileSync(skipList, '');
  // A pipe would stay open for as long as any process of a failed test remains.
  const fd = openSync(log, 'w');
  const output = isVerbose ? 'inherit' : fd;
  const isNative = files[0] === nativeTests;
  const [program, ...rest] = [
    ...batchPolicy,
    process.execPath,
    ...(isNative ? nativeWords : vitestWords(files, words)),
  ];
  const env = { ...process.env, STELLWERK_SKIPPED: skipList };
  const startMs = Date.now();
  const child = spawn(program, rest, { cwd: root, env, stdio: ['ignore', output, output, 'pipe'] });
  closeSync(fd);
  running.add(child);

  /** @type {FileRecord[]} */
  const records = [];
  createInterface(child.stdio[recordsFd]).on('line', (line) => {
    records.push(JSON.parse(line));
    onFile?.(records.at(-1));
  });
  const [code, signal] = await once(child, 'close');
  running.delete(child);

  const text = stripVTControlCharacters(readFileSync(log, 'utf8'));
  writeFileSync(log, text);
  const ms = Date.now() - startMs;
  if (isNative && code === 0) records.push(recordOf(nativeTests, ms, [{ name: 'C++ tests', state: 'passed', ms }], []));
  const ended = completeRecords(files, records, {
    ending: code === 0 ? null : (signal ?? `exit code ${code}`),
    text,
    ms,
  });
  const skips = readSkips(readFileSync(skipList, 'utf8'), ended);
  rmSync(skipList);
  return ended.map((record) => ({
    ...record,
    skips: skips.filter(({ file }) => file === record.file),
    log: relative(root, log),
  }));
}

const nativeWords = [join(root, 'scripts/test-native.mjs')];

/**
 * @param {readonly string[]} files
 * @param {readonly string[]} more
 * @returns {string[]}
 */
function vitestWords(files, more) {
  const reporters = ['verbose', join(import.meta.dirname, 'reporter.mjs')].map((name) => `--reporter=${name}`);
  // Vitest selects each file whose path contains an argument, so these are absolute.
  const paths = files.map((file) => join(root, file));
  return [join(root, 'node_modules/vitest/vitest.mjs'), 'run', ...paths, ...reporters, ...more];
}

/**
 * A file has passed only if it has reported that, and if a failure of its process is explained by another file. Vitest
 * cannot tell which file has caused an unhandled error.
 * @param {readonly string[]} files
 * @param {readonly FileRecord[]} records
 * @param {{ ending: string | null, text: string, ms: number }} process `ending` is null after a success.
 * @returns {FileRecord[]}
 */
export function completeRecords(files, records, { ending, text, ms }) {
  const isUnexplained =
    ending !== null && files.every((file) => records.some((each) => each.file === file && isFinished(each)));
  const failure = { title: `its process ended ${ending === null ? 'without a result' : `with ${ending}`}`, text };
  return files.map((file) => {
    const record = records.find((each) => each.file === file);
    if (record === undefined) return recordOf(file, ms, [], [failure]);
    if (record.failed || (isFinished(record) && !isUnexplained)) return record;
    return { ...record, failed: true, failures: [failure] };
  });
}

/**
 * @param {FileRecord} record
 * @returns {boolean}
 */
function isFinished({ failed, tests }) {
  return !failed && tests.every(({ state }) => state !== 'pending');
}

/**
 * @param {string} file
 * @param {number} ms
 * @param {FileRecord['tests']} tests
 * @param {FileRecord['failures']} failures
 * @returns {FileRecord}
 */
function recordOf(file, ms, tests, failures) {
  return { file, failed: failures.length > 0, ms, cpuMs: ms, tests, failures };
}

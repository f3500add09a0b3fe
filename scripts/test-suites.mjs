// Which test belongs to which command.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './run.mjs';

/** `projects` are those of vitest.config.ts. */
export const suites = {
  quick: {
    command: 'npm test',
    about: 'unit tests and the demonstration cluster',
    projects: ['unit', 'unit-isolated', 'demo'],
  },
  system: {
    command: 'npm run test:system',
    about: 'what needs root, other programs, a browser or packages, and the C++ tests',
    projects: ['system', 'system-waiting', 'system-timed', 'packages', 'integration', 'integration-isolated', 'vagga'],
  },
  long: { command: 'npm run test:long', about: 'more seeds, sizes and distributions, and QEMU', projects: [] },
  examples: { command: 'npm run test:examples', about: 'the example projects of vagga', projects: ['examples'] },
};

/** These run on every machine, but start clusters of daemons or simulate large ones. */
const slow = ['datacenters/agents', 'datacenters/invariants', 'sim/hundred'].map((name) => `test/${name}.test.ts`);

/**
 * The files beside the unit tests that `npm test` leaves out. A file that can skip a test needs more than a build does.
 * @returns {string[]}
 */
export function integrationFiles() {
  return [...new Set([...slow, ...filesWith(/\.skipIf\(|context\.skip\(/)])];
}

/**
 * The files that replace modules or change their process, which other files must therefore not share.
 * @returns {string[]}
 */
export function isolatedFiles() {
  const ofVitest = /\bvi\.(mock|doMock|resetModules|setSystemTime|spyOn|stubEnv|stubGlobal|useFakeTimers)\(/;
  const ofProcess = /\bprocess\.(chdir\(|umask\(|on\(|once\(|(env\S+|exitCode) = )|delete process\.|setFlagsFromString/;
  return filesWith(new RegExp(`${ofVitest.source}|${ofProcess.source}`));
}

/**
 * @param {RegExp} pattern
 * @returns {string[]} Test files outside the folders that have their own projects.
 */
function filesWith(pattern) {
  return readdirSync(join(root, 'test'), { recursive: true })
    .filter((file) => file.endsWith('.test.ts') && !/^(system|packages|examples)\//.test(file))
    .map((file) => `test/${file}`)
    .filter((file) => pattern.test(readFileSync(join(root, file), 'utf8')));
}

/**
 * @param {readonly string[]} ran Names of suites.
 * @returns {string}
 */
export function notRunSummary(ran) {
  const others = Object.entries(suites).filter(([name]) => !ran.includes(name));
  return `\nNot run:\n${others.map(([, { command, about }]) => `  ${command.padEnd(23)}${about}\n`).join('')}`;
}

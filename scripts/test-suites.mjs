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
    about: 'what needs root, other programs, a browser or packages, long simulations, and the C++ tests',
    projects: [
      'system',
      'system-waiting',
      'system-timed',
      'packages',
      'guest',
      'integration',
      'integration-isolated',
      'vagga',
    ],
  },
  long: { command: 'npm run test:long', about: 'more seeds, sizes and distributions, and QEMU', projects: [] },
  examples: { command: 'npm run test:examples', about: 'the example projects of vagga', projects: ['examples'] },
};

/** These run on every machine, but `npm test` may take six minutes. Quicker files of the same parts remain in it. */
const slow = [
  // Simulations with many seeds or hosts.
  ...[
    'apps/data-model',
    'apps/pool-model',
    'apps/replication/simulation',
    'apps/scaling-model',
    'apps/scheduler-orders',
  ],
  ...[
    'datacenters/invariants',
    'datacenters/policy',
    'sync/reuse',
    'sync/swarm',
    'apps/scheduler-scaling',
    'config/property',
  ],
  ...['sim/acceptance', 'sim/acceptance-schedules', 'sim/faults', 'sim/hundred', 'sim/peers', 'sim/schedules'],
  // Daemons, builds and many commands.
  ...['agent/http-threads/drop-in', 'agent/included-scheduler', 'agent/peer-tls', 'datacenters/agents'],
  ...['agent/http-threads/front', 'cantal/exporter', 'verwalter/configuration', 'verwalter/shell'],
  ...['build/building', 'build/self-contained', 'verwalter/replay', 'verwalter/time-travel'],
].map((name) => `test/${name}.test.ts`);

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

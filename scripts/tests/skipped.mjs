// What the tests have skipped, and what CI may skip.
import { existsSync } from 'node:fs';

/** @typedef {{ file: string, what: string, reason: string, isSilent?: true }} Skip `isSilent`: its file gives no reason. */

export const longReason = 'only in npm run test:long';
/** That of Debian 12 fails to set the registers of its first process. test/guest covers cgroup v2 on any processor. */
export const amxReason = 'User Mode Linux does not start on this processor, which has AMX';

/** Allowed for any test. The last three come from C++ tests. */
const allowedReasons = [
  longReason,
  amxReason,
  'this processor lacks the instructions',
  'this kernel has no Landlock',
  'this kernel has no udp_diag',
];

/** CI fails for any other skip. */
const allowed = [
  // These need files or servers that `npm run test:install` cannot provide.
  'examples on the official images',
  'test files of Prometheus',
  'the OpenTelemetry collector',
  'schedules on another architecture',
  // These depend on the kernel. With cgroup v2, the usual tests of limits already cover it.
  'a higher limit of inotify',
  ...(existsSync('/sys/fs/cgroup/cgroup.controllers') ? ['cgroup v2', 'cgroup v1'] : []),
  // The test listens there itself.
  ...(existsSync('/dev/log') ? ['syslog'] : []),
];

/**
 * @param {string} text Lines of FILE, WHAT and REASON, separated by tabs.
 * @param {readonly Pick<import('./reporter.mjs').FileRecord, 'file' | 'failed' | 'tests'>[]} records
 * @returns {Skip[]} Also the skipped tests of files that have given no reason.
 */
export function readSkips(text, records) {
  const explained = [...new Set(text.split('\n').filter(Boolean))].map((line) => {
    const [file, what, reason] = line.split('\t');
    return { file, what, reason };
  });
  // Vitest also skips the tests after a failed hook.
  const silent = records.filter(({ file, failed }) => !failed && !explained.some((skip) => skip.file === file));
  const unexplained = silent.flatMap(({ file, tests }) => {
    const names = tests.filter(({ state }) => state === 'skipped').map(({ name }) => name);
    const more = names.length > 1 ? ` and ${names.length - 1} more` : '';
    return names.length === 0
      ? []
      : [{ file, what: `${names[0]}${more}`, reason: `${file} gives no reason`, isSilent: true }];
  });
  return [...explained, ...unexplained];
}

/**
 * @param {string} log The output of GoogleTest programs.
 * @returns {Skip[]}
 */
export function nativeSkips(log) {
  const skips = log.matchAll(/^\S+:\d+: Skipped\n(.*)\n+\[ {2}SKIPPED \] ([^.\s]+)\./gm);
  return [...skips].map(([, reason, suite]) => ({ file: 'native', what: `C++ tests of ${suite}`, reason }));
}

/**
 * @param {readonly Skip[]} skips
 * @returns {Skip[]}
 */
export function unexpectedSkips(skips) {
  return skips.filter(({ what, reason }) => !allowedReasons.includes(reason) && !allowed.includes(what));
}

/**
 * @param {readonly Skip[]} skips
 * @returns {string}
 */
export function skippedSummary(skips) {
  if (skips.length === 0) return '';
  const packages = skips.flatMap(({ reason }) => /\(apt-get install ([^)]+)\)/.exec(reason)?.[1].split(' ') ?? []);
  const install = [...new Set(packages)].sort().join(' ');
  const help = install === '' ? '' : `Packages that enable more tests: apt-get install ${install}\n`;
  return `\nSkipped:\n${linesOf(skips)}${help}`;
}

/**
 * @param {readonly Skip[]} skips
 * @returns {string}
 */
export function unexpectedSummary(skips) {
  if (skips.length === 0) return '';
  return `\nCI must not skip:\n${linesOf(skips)}Run npm run test:install as root, or allow the skip in scripts/tests/skipped.mjs.\n`;
}

/**
 * @param {readonly Skip[]} skips
 * @returns {string}
 */
function linesOf(skips) {
  return [...new Set(skips.map(({ what, reason }) => `  ${what}: ${reason}\n`))].sort().join('');
}

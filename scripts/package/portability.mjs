// Checks that compiled files run on the oldest supported systems: Ubuntu 22.04, RHEL 9 and Amazon Linux 2023.
import { basename, relative } from 'node:path';
import { elfFiles, neededVersion, newest, segmentAlignment } from './elf.mjs';

/** The newest symbol versions of glibc 2.34 and of the libraries of GCC 11. */
const limits = { GLIBC: '2.34', GLIBCXX: '3.4.29', CXXABI: '1.3.13', GCC: '11.0' };
/** Kernels for arm64 have pages of 4, 16 or 64 KiB. */
const largestArmPage = 65_536;

/**
 * The compiled files without which the product cannot run. The agent uses node:http if uWebSockets.js does not load.
 * @param {string} folder
 * @returns {string[]}
 */
export function requiredElfFiles(folder) {
  return elfFiles(folder).filter((file) => !basename(file).startsWith('uws_'));
}

/**
 * @param {string} folder
 * @returns {string[]} one line for each reason why a file would not load
 */
export function portabilityProblems(folder) {
  return requiredElfFiles(folder).flatMap((file) => {
    const problems = Object.entries(limits).flatMap(([family, limit]) => {
      const needed = neededVersion(file, family);
      return newest([needed, limit]) === limit ? [] : [`needs ${family}_${needed}, but the limit is ${limit}`];
    });
    const { isArm, bytes } = segmentAlignment(file);
    if (isArm && bytes < largestArmPage) problems.push(`does not load with pages larger than ${bytes} bytes`);
    return problems.map((problem) => `${relative(folder, file)} ${problem}`);
  });
}

/**
 * Throws if a file below `folder` is not portable.
 * @param {string} folder
 * @param {{ onlyWarns?: boolean }} options
 */
export function checkPortability(folder, { onlyWarns = false } = {}) {
  const problems = portabilityProblems(folder);
  if (problems.length === 0) return;
  const text = `the package does not run on all supported systems:
  ${problems.join('\n  ')}
Build on Debian 12, or avoid the symbols that "objdump -TC FILE" lists with these versions.`;
  if (!onlyWarns) throw new Error(text);
  process.stderr.write(`stellwerk: warning: ${text}\n`);
}

/** @returns {boolean} whether this system is newer than Debian 12, whose compilers meet the limits */
export function hasNewerGlibc() {
  return newest([process.report.getReport().header.glibcVersionRuntime, '2.36']) !== '2.36';
}

/**
 * The major version of the oldest supported libstdc++ that has the symbol versions which `needed` returns.
 * @type {(needed: (family: string) => string | undefined) => number}
 */
export function neededLibstdcxx(needed) {
  const [library, abi] = ['GLIBCXX', 'CXXABI'].map((family) => Number(needed(family)?.split('.')[2] ?? 0));
  // GCC 11 has GLIBCXX_3.4.29, GCC 13 has 3.4.31, 3.4.32 and CXXABI_1.3.14, and GCC 14 has 3.4.33 and 1.3.15.
  return Math.max(11, library - (library <= 31 ? 18 : 19), abi >= 14 ? abi - 1 : 0);
}

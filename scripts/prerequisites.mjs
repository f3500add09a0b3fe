// Checks the programs that a build needs. Reports all missing ones at once, and how to install them.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fail, root, succeeds } from './run.mjs';

/** `least`: the minimum version. */
const programs = [
  { program: 'python3', package: 'python3', least: '3.8', why: 'node-gyp' },
  { program: 'make', package: 'make', least: '4', why: 'the addons and knot' },
  { program: 'g++', package: 'g++', least: '16', why: 'the addons and knot, which are C++23' },
];
const minNode = '26';
const architectures = ['x64', 'arm64'];

/** Returns one line for each problem of a host. `versions`: by program; null: not installed. */
export function problemsOf({ platform, arch, node, isGlibc, versions }) {
  const problems = [];
  if (platform !== 'linux') problems.push(`this is ${platform}; Stellwerk runs on Linux`);
  else if (!isGlibc) problems.push('this system does not use glibc (Alpine uses musl), which Stellwerk needs');
  if (!architectures.includes(arch)) problems.push(`this processor is ${arch}; supported are x64 and arm64`);
  if (isOlder(node, minNode)) problems.push(`Node.js is ${node}; ${minNode} or newer is needed`);
  const wanted = programs.filter(
    ({ program, least }) => versions[program] === null || isOlder(versions[program], least),
  );
  for (const { program, least, why } of wanted) {
    const found = versions[program] === null ? 'is missing' : `is ${versions[program]}; ${least} or newer is needed`;
    problems.push(`${program} ${found} (for ${why})`);
  }
  if (wanted.length > 0) {
    problems.push(`on Debian and Ubuntu: apt-get install ${wanted.map((entry) => entry.package).join(' ')}`);
  }
  if (wanted.some(({ program }) => program === 'g++'))
    problems.push('if the distribution has an older g++: sudo scripts/install-gcc.sh');
  return problems;
}

function isOlder(version, least) {
  const [has, wants] = [version, least].map((text) => text.split('.').map(Number));
  const at = wants.findIndex((number, index) => (has[index] ?? 0) !== number);
  return at !== -1 && (has[at] ?? 0) < wants[at];
}

/** Exits with a list of all problems, before anything is installed or built. */
export function checkPrerequisites() {
  const problems = problemsOf({
    platform: process.platform,
    arch: process.arch,
    // The benchmarks repeat the build with the Node.js of the packages, after the user's own has passed this check.
    node: process.execPath.startsWith(join(root, 'build', 'package')) ? minNode : process.versions.node,
    isGlibc: process.report.getReport().header.glibcVersionRuntime !== undefined,
    versions: Object.fromEntries(programs.map(({ program }) => [program, versionOf(program)])),
  });
  if (problems.length > 0) fail(`cannot build here:\n  ${problems.join('\n  ')}`);
}

function versionOf(program) {
  const { stdout, error, status } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  if (error || status !== 0) return null;
  // "g++ (Debian 12.2.0-14) 12.2.0", "Python 3.11.2", "GNU Make 4.3"
  return /(\d+(?:\.\d+)+)\s*$/m.exec(stdout.split('\n')[0])?.[1] ?? '0';
}

/** The headers of the running Node.js if they are installed. Otherwise node-gyp downloads them. */
export function nodeHeaders() {
  const prefix = dirname(dirname(process.execPath));
  return existsSync(join(prefix, 'include', 'node', 'node_api.h')) ? [`--nodedir=${prefix}`] : [];
}

/** The name of CMake, which itself refuses the project if it is too old. */
export function cmake() {
  return succeeds('cmake', ['--version']) ? 'cmake' : fail('cmake is missing; run npm run test:install');
}

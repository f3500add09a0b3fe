// Takes the binaries of uWebSockets.js from a release of its authors instead of the third party's copy on npm.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { olderGlibc } from '../older-glibc.mjs';
import { uwsFile } from '../uws.mjs';

/**
 * @typedef {{ arch: string, abi: string }} Target
 * @typedef {Target & { source: string, patched: string, bytes: Buffer }} Binary
 * @typedef {{ version: string, commit: string | null, binaries: readonly Binary[] }} Release
 */

/** src/http/backends/uws-backend.ts is written for the interface of this major version. */
const major = '20';
/** e_machine of elf(5). */
const machines = { x64: 62, arm64: 183 };

/**
 * Reads the binaries for `targets` from a folder or a tar archive. Throws if one of them does not fit.
 * @param {string} path
 * @param {readonly Target[]} targets
 * @returns {Release}
 */
export function readUpstreamUws(path, targets) {
  if (!existsSync(path)) throw new Error('there is no such file or folder');
  if (statSync(path).isDirectory()) return readFolder(path, targets);
  const work = mkdtempSync(join(tmpdir(), 'uws-release-'));
  try {
    const { status, stderr } = spawnSync('tar', ['--extract', '--file', path, '--directory', work]);
    if (status !== 0) throw new Error(`expected a folder or a tar archive; ${`${stderr}`.split('\n')[0]}`);
    const [first = '', ...others] = readdirSync(work);
    return readFolder(others.length === 0 ? join(work, first) : work, targets);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

/** @type {(folder: string, targets: readonly Target[]) => Release} */
function readFolder(folder, targets) {
  const text = (name) => (existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8').trim() : null);
  const { name, version } = JSON.parse(text('package.json') ?? '{}');
  if (name !== 'uWebSockets.js') {
    const found = name === undefined ? 'no package.json names it' : `its package.json names it ${name}`;
    throw new Error(`${found}; expected a release of github.com/uNetworking/uWebSockets.js`);
  }
  if (!`${version}`.startsWith(`${major}.`)) throw new Error(`it has version ${version}; expected ${major}.x`);
  return { version, commit: text('source_commit'), binaries: targets.map((target) => readBinary(folder, target)) };
}

/** @type {(folder: string, target: Target) => Binary} */
function readBinary(folder, { arch, abi }) {
  const name = `uws_linux_${arch}_${abi}.node`;
  if (!existsSync(join(folder, name))) {
    throw new Error(`it has no ${name}; choose a release with binaries for the module ABI ${abi} of Node.js`);
  }
  const bytes = readFileSync(join(folder, name));
  if (bytes.length < 64 || bytes.toString('latin1', 0, 4) !== '\x7fELF' || bytes.readUInt16LE(18) !== machines[arch]) {
    throw new Error(`${name} is not a library for Linux on ${arch}`);
  }
  // Node.js finds the entry point of an addon by this name.
  if (!bytes.includes(`node_register_module_v${abi}\0`)) {
    throw new Error(`${name} was not built for the module ABI ${abi} of Node.js`);
  }
  const source = sha256(bytes);
  olderGlibc(bytes);
  return { arch, abi, source, patched: sha256(bytes), bytes };
}

/**
 * Writes the binaries for `targets` into the program in `folder`, with the digests that the agent checks.
 * @param {Release} release
 * @param {readonly Target[]} targets
 * @param {string} folder
 */
export function installUpstreamUws({ version, commit, binaries }, targets, folder) {
  const chosen = binaries.filter(({ arch, abi }) => targets.some((each) => each.arch === arch && each.abi === abi));
  for (const binary of chosen) {
    const file = join(folder, uwsFile(binary));
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, binary.bytes, { mode: 0o644 });
  }
  const digests = chosen.map(({ arch, abi, source, patched }) => [`${arch}_${abi}`, { source, patched }]);
  const record = { version, commit, binaries: Object.fromEntries(digests) };
  writeFileSync(join(folder, 'prebuilds', 'uws-release.json'), `${JSON.stringify(record, null, 2)}\n`);
}

/** @type {(bytes: Buffer) => string} */
function sha256(bytes) {
  return createHash('sha256').update(bytes).digest('hex');
}

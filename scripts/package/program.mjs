// Writes the program as all packages contain it, in one folder: the files of the npm package for one architecture, and
// Node.js.
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fail, root, run } from '../run.mjs';
import { architectures, binutil } from './architectures.mjs';
import { compileProgram } from './compiled.mjs';
import { installUpstreamUws } from './upstream-uws.mjs';

/** @type {(architecture: string) => string} */
export function programFolder(architecture) {
  return join(root, 'build', 'package', `program-${architecture}`);
}

/** Replaces `folder`. `node`: the result of bundledNode(). `uws`: that of readUpstreamUws(), if any. */
export async function writeProgram(folder, architecture, { folder: node, abi }, uws) {
  rmSync(folder, { recursive: true, force: true });
  const natives = join('prebuilds', `linux-${architectures[architecture].node}`);
  for (const path of npmFiles()) {
    const target = join(folder, path);
    // Each package has its documentation in another place.
    const unwanted = dirname(path) === '.' || (path.startsWith('prebuilds') && dirname(path) !== natives);
    // uWebSockets.js has a binary for each version of Node.js.
    if (unwanted || (isUws(path) && (uws !== undefined || basename(path) !== `uws_${abi}.node`))) continue;
    mkdirSync(dirname(target), { recursive: true });
    // uWebSockets.js must stay unchanged, because its SHA-256 is checked before it is loaded.
    if (dirname(path) === natives && !isUws(path)) {
      run(binutil('strip', architecture), ['--strip-unneeded', '-o', target, join(root, path)]);
    } else copyFileSync(join(root, path), target);
    chmodSync(target, isProgram(path) ? 0o755 : 0o644);
  }
  writeFileSync(join(folder, 'package.json'), packageJson());
  copyFileSync(join(node, 'node'), join(folder, 'bin', 'node'));
  copyFileSync(join(root, 'packaging', 'apparmor', 'stellwerk-userns'), join(folder, 'bin', 'stellwerk-userns'));
  if (uws !== undefined) installUpstreamUws(uws, [{ arch: architectures[architecture].node, abi }], folder);
  await compileProgram(folder, architecture);
}

function isUws(path) {
  return basename(path).startsWith('uws_');
}
function isProgram(path) {
  return /^bin\/(?!.*\.cjs$)|^prebuilds\/.*\/[\w-]+$/.test(path);
}

/** The files listed in package.json. */
function npmFiles() {
  const words = ['pack', '--dry-run', '--json', '--ignore-scripts', '--loglevel=error'];
  const { status, stdout, stderr } = spawnSync('npm', words, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 });
  if (status !== 0) fail(`npm ${words.join(' ')} failed:\n${stderr}`);
  return JSON.parse(stdout)[0].files.map(({ path }) => path);
}

function packageJson() {
  const { name, version, description, license, type, engines } = JSON.parse(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  return `${JSON.stringify({ name, version, description, license, type, engines }, null, 2)}\n`;
}

/** Writes manual pages and completion files below `share`. */
export function writeManual(share) {
  run(process.execPath, [join(root, 'bin', 'stellwerk.js'), '_manual', share], { quiet: true });
}

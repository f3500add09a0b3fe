// Installs the binaries of uWebSockets.js, the faster of the two HTTP backends: prebuilds/linux-ARCH/uws_ABI.node. The
// npm package contains those of all platforms (257 MB), so only the requested ones are kept.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { olderGlibc } from './older-glibc.mjs';
import { fail, root } from './run.mjs';

const tool = join(root, 'tools', 'uws');
/** By "ARCH_ABI": the SHA-256 of the file in the npm package, and of the file that is loaded. */
const known = JSON.parse(readFileSync(join(root, 'src', 'http', 'backends', 'uws-binaries.json'), 'utf8'));

/** The available targets `{ arch, abi }`. `abi` is process.versions.modules, such as 137 for Node 24. */
export const uwsTargets = Object.keys(known).map((key) => {
  const [arch, abi] = key.split('_');
  return { arch, abi };
});

export function uwsFile({ arch, abi }) {
  return join('prebuilds', `linux-${arch}`, `uws_${abi}.node`);
}

/** Installs the binaries for some targets below the folder `into`. Keeps existing ones. */
export function makeUws(targets, into = root) {
  const problem = tryUws(targets, into);
  if (problem !== null) fail(problem);
}

/** Installs the binary for this Node.js into the checkout. Never fails, because the agent can use the other backend. */
export function makeOwnUws() {
  const own = uwsTargets.filter(({ arch, abi }) => arch === process.arch && abi === process.versions.modules);
  const problem = tryUws(own, root);
  if (problem !== null) process.stderr.write(`stellwerk: ${problem}; HTTP will run on node:http\n`);
}

/** Returns null, or an error message. */
function tryUws(targets, into) {
  const missing = targets.filter((target) => !isMade(target, into));
  if (missing.length === 0) return null;
  process.stdout.write('stellwerk: fetching uWebSockets.js (90 MB)\n');
  // Its own folder, because a test and the build of the packages may fetch at the same time.
  mkdirSync(join(into, 'build'), { recursive: true });
  const work = mkdtempSync(join(into, 'build', 'uws-'));
  try {
    for (const name of ['package.json', 'package-lock.json']) copyFileSync(join(tool, name), join(work, name));
    const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
    const { status, stderr } = spawnSync('npm', ['ci', ...options], { cwd: work, encoding: 'utf8' });
    if (status !== 0) return `npm cannot install tools/uws: ${stderr?.trim()}`;
    for (const { arch, abi } of missing) {
      const { source, patched } = known[`${arch}_${abi}`];
      const name = `uws_linux_${arch}_${abi}.node`;
      const bytes = readFileSync(join(work, 'node_modules', 'uwebsockets', name));
      if (sha256(bytes) !== source) return `${name} of the npm package differs from the reviewed binary`;
      olderGlibc(bytes);
      const file = join(into, uwsFile({ arch, abi }));
      if (sha256(bytes) !== patched) return `${file} would not be what src/http/backends/uws-binaries.json says`;
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(join(work, name), bytes);
      renameSync(join(work, name), file);
    }
    return null;
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

function isMade({ arch, abi }, into) {
  try {
    return sha256(readFileSync(join(into, uwsFile({ arch, abi })))) === known[`${arch}_${abi}`].patched;
  } catch {
    return false;
  }
}

function sha256(bytes) {
  return createHash('sha256').update(bytes).digest('hex');
}

if (process.argv[1] === import.meta.filename) {
  const asked = process.argv.slice(2).map((key) => {
    const target = uwsTargets.find(({ arch, abi }) => key === `${arch}_${abi}`);
    return target ?? fail(`no binary for ${key}; there are: ${Object.keys(known).join(', ')}`);
  });
  if (asked.length === 0) makeOwnUws();
  else makeUws(asked);
}

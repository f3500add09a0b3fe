// The Node.js in the packages: an official build without symbols, pinned by version and hash in tools/node.
import { copyFileSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, root, run } from '../run.mjs';
import { architectures, binutil } from './architectures.mjs';

const pins = join(root, 'tools', 'node');

export function bundledNodeVersion() {
  const { optionalDependencies } = JSON.parse(readFileSync(join(pins, 'package.json'), 'utf8'));
  const versions = new Set(Object.values(optionalDependencies));
  if (versions.size !== 1) fail('tools/node/package.json: every architecture needs the same version of Node.js');
  return [...versions][0];
}

/**
 * Returns `folder`, which contains the program `node` and its `LICENSE`, and `abi`, its process.versions.modules.
 * Prepares each version once.
 */
export function bundledNode(architecture) {
  const folder = join(root, 'build', 'package', `node-${bundledNodeVersion()}-${architecture}`);
  if (!existsSync(folder)) installNode(folder, architecture);
  return { folder, abi: readFileSync(join(folder, 'abi'), 'utf8') };
}

function installNode(folder, architecture) {
  const work = `${folder}.new`;
  rmSync(work, { recursive: true, force: true });
  mkdirSync(work, { recursive: true });
  for (const name of ['package.json', 'package-lock.json']) copyFileSync(join(pins, name), join(work, name));
  const { node: cpu } = architectures[architecture];
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  run('npm', ['ci', '--os=linux', `--cpu=${cpu}`, ...options], { cwd: work, quiet: true });
  const installed = join(work, 'node_modules', `node-linux-${cpu}`);
  // npm ignores an optional package that it cannot download.
  if (!existsSync(join(installed, 'bin', 'node'))) {
    fail(
      `npm cannot install node-linux-${cpu} as tools/node/package-lock.json pins it: is the npm registry reachable?`,
    );
  }
  run(binutil('strip', architecture), ['-o', join(work, 'node'), join(installed, 'bin', 'node')]);
  copyFileSync(join(installed, 'LICENSE'), join(work, 'LICENSE'));
  const header = readFileSync(join(installed, 'include', 'node', 'node_version.h'), 'utf8');
  writeFileSync(join(work, 'abi'), /^#define NODE_MODULE_VERSION (\d+)$/m.exec(header)[1]);
  for (const name of ['node_modules', 'package.json', 'package-lock.json']) {
    rmSync(join(work, name), { recursive: true, force: true });
  }
  renameSync(work, folder);
}

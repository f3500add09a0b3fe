// Prepares what the tests in test/packages install and boot: the packages for this architecture, and Debian roots.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { runInBackground } from './background.mjs';
import { ownArchitecture } from './package/architectures.mjs';
import { root } from './run.mjs';

/**
 * Sets STELLWERK_PACKAGES, unless it already names a folder with packages. Returns the result of their build.
 * @param {{ rpm: boolean }} wanted
 */
export async function preparePackageTests({ rpm }) {
  const [built] = await Promise.all([buildPackages(rpm), createRoots()]);
  return built;
}

/** @param {boolean} rpm */
async function buildPackages(rpm) {
  if (process.env.STELLWERK_PACKAGES !== undefined) return { passed: true, output: '' };
  const out = join(root, 'build', 'package', 'tested');
  rmSync(out, { recursive: true, force: true });
  process.env.STELLWERK_PACKAGES = out;
  const words = ['--fast', '--arch', ownArchitecture(), '--only', 'deb', '--only', 'archive', '--out', out];
  if (rpm) words.push('--only', 'rpm');
  return runInBackground(process.execPath, [join(root, 'scripts', 'package', 'main.mjs'), ...words]);
}

/** Ignores failures, because a test that needs a missing root calls the script too and reports the reason. */
async function createRoots() {
  if (process.getuid() !== 0) return;
  const script = join(root, 'test', 'packages', 'root.sh');
  // The minimal root and that of a server are steps on the way.
  await runInBackground(script, ['bookworm', 'firewalls']);
}

// Installs the packages of package-lock.json. They are installed in a separate folder, which then replaces
// node_modules. So running programs keep their files, and an interrupted installation changes nothing.
import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { root, runQuietly } from './run.mjs';
import { makeIfStale } from './stale.mjs';

const beside = join(root, 'build', 'packages');
const installed = join(root, 'node_modules');

export function installPackages() {
  return makeIfStale('packages', {
    what: 'node_modules (npm packages, 90 MB)',
    inputs: ['package-lock.json'],
    outputs: ['node_modules/.package-lock.json'],
    async make() {
      // `npm install` runs this script after it has installed the packages itself.
      if (process.env.npm_lifecycle_event === 'prepare' && existsSync(join(installed, '.package-lock.json'))) return;
      rmSync(beside, { recursive: true, force: true });
      mkdirSync(beside, { recursive: true });
      for (const file of ['package.json', 'package-lock.json', '.npmrc']) {
        if (existsSync(join(root, file))) cpSync(join(root, file), join(beside, file));
      }
      const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error', '--prefer-offline'];
      await runQuietly('npm', ['ci', ...options], { cwd: beside });
      const old = join(beside, 'old');
      if (existsSync(installed)) renameSync(installed, old);
      renameSync(join(beside, 'node_modules'), installed);
      rmSync(beside, { recursive: true, force: true });
    },
  });
}

import { spawn, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { backendTests as files } from '../../http/backend-tests.mjs';
import { downloadEnv } from '../../support/node.ts';
import { skipped } from '../../support/skipped.ts';

const own = process.versions.node.split('.')[0];
/** Node.js 24 is in the packages, because it can use uWebSockets.js. */
const versions = ['24'].filter((version) => version !== own);

const tools = resolve('tools/node-versions');
const nodeOf = (version: string): string => join(tools, 'node_modules', `node${version}-${process.arch}`, 'bin/node');
const haveAll = (): boolean => versions.every((version) => existsSync(nodeOf(version)));
if (!haveAll()) {
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  spawnSync('npm', ['ci', ...options], { cwd: tools, stdio: 'inherit', env: downloadEnv });
}
const possible = haveAll();
if (possible) {
  spawnSync(process.execPath, ['scripts/uws.mjs', `${process.arch}_137`], { stdio: 'inherit', env: downloadEnv });
}

describe.skipIf(skipped(possible, 'HTTP on other versions of Node.js', 'npm cannot install tools/node-versions'))(
  'HTTP works on',
  () => {
    test.concurrent.each(versions)('Node %s', { timeout: 300_000 }, async (version) => {
      // Removes vitest's variables, which would affect the new process.
      const env = Object.fromEntries(
        Object.entries(process.env).filter(([name]) => !/VITEST|^TEST$|^NODE_/.test(name)),
      );
      const words = ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers', '1', ...files];
      const child = spawn(nodeOf(version), words, { env: { ...env, NO_COLOR: '1' } });
      let output = '';
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => (output += bytes));
      const code = await new Promise((done) => child.once('close', done));
      expect(code, output).toBe(0);
      expect(output).toMatch(new RegExp(`Test Files +${files.length} passed`));
    });
  },
);

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import bundles from '../../src/cli/program/bundles.json' with { type: 'json' };
import { packageRoot } from '../../src/native/load.ts';

// A bundle has only one module of command-lines.ts, so a command that is listed with another one cannot start.
it.each(Object.values(bundles).flatMap(({ commands }) => commands))('%s starts from its bundle', (name) => {
  const words = [join(packageRoot(), 'bin/stellwerk.js'), name, '--help'];
  expect(execFileSync(process.execPath, words, { encoding: 'utf8' })).toMatch(new RegExp(`^Usage: .*\\b${name}\\b`));
});

it('V8 accepts the code cache of a command', () => {
  const watch = `const vm = require('node:vm');
vm.Script = class extends vm.Script {
  constructor(...args) { super(...args); console.log('rejected:', this.cachedDataRejected); }
};
process.execArgv = [];
process.argv = ['node', 'stellwerk', 'status', '--help'];
require('./dist/start.cjs');`;
  expect(execFileSync(process.execPath, ['-e', watch], { cwd: packageRoot(), encoding: 'utf8' })).toContain(
    'rejected: false',
  );
});

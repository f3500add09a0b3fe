import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

it.each([
  ['stellwerk', 1],
  ['vagga', 121],
])('%s of a checkout without a build names the command that builds it', (name, status) => {
  const folder = mkdtempSync(join(tmpdir(), 'unbuilt-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const each of ['bin', 'package.json'])
    cpSync(join(packageRoot(), each), join(folder, each), { recursive: true });
  expect(spawnSync(join(folder, 'bin', name), ['--version'], { encoding: 'utf8' })).toMatchObject({
    status,
    stderr: expect.stringMatching(/^.*run "npm run build" first\n$/),
  });
});

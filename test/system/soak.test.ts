import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

it('a cluster heals from random faults and keeps its guarantees', () => {
  const program = join(packageRoot(), 'build', 'tools', 'soak.js');
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, '--seconds', '30', '--seed', '14'], {
    encoding: 'utf8',
  });
  process.stdout.write(stdout + stderr);
  expect(stdout).toContain('every promise was kept');
  expect(status).toBe(0);
});

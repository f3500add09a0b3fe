import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';
import { alone } from '../support/alone.ts';
import { longOnly } from '../support/thorough.ts';

// Each fault of this seed has its own test in test/system. This adds random combinations.
it.skipIf(longOnly('a seed of the soak of containers'))(
  'a cluster heals from random faults and keeps its guarantees',
  () => {
    const program = join(packageRoot(), 'build', 'tools', 'soak.js');
    const [first = '', ...rest] = [...alone(), process.execPath, program, '--seconds', '30', '--seed', '14'];
    const { status, stdout, stderr } = spawnSync(first, rest, {
      encoding: 'utf8',
    });
    process.stdout.write(stdout + stderr);
    expect(stdout).toContain('every promise was kept');
    expect(status).toBe(0);
  },
);

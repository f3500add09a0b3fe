import { spawn, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { amxReason } from '../../../scripts/tests/skipped.mjs';
import { readProc } from '../../support/proc.ts';
import { skipped } from '../../support/skipped.ts';

const isRoot = process.getuid?.() === 0;
const hasKernel = spawnSync('linux.uml', ['--version']).error === undefined;
const isGuest = process.env.STELLWERK_ROOT !== undefined;
const maxMs = 600_000;

/** Not every host has cgroup v2 with controllers, so this boots a User Mode Linux kernel that has it. */
describe.skipIf(
  skipped(
    isRoot && hasKernel && !isGuest,
    'cgroup v2',
    'needs root and User Mode Linux (apt-get install user-mode-linux)',
  ),
)('cgroup v2', () => {
  it(
    'enforces the same limits as v1, in a separate kernel',
    async (context) => {
      const guest = spawn(
        'linux.uml',
        [
          ...[
            'mem=1200M',
            'root=/dev/root',
            'rootfstype=hostfs',
            'rootflags=/',
            'rw',
            'quiet',
            'con=null',
            'con0=fd:0,fd:1',
          ],
          `init=${join(process.cwd(), 'test/system/lithos/cgroup2/guest.sh')}`,
          ...[`STELLWERK_ROOT=${process.cwd()}`, `STELLWERK_NODE_PROGRAM=${process.execPath}`],
        ],
        { stdio: ['ignore', 'pipe', 'inherit'] },
      );
      let said = '';
      guest.stdout.on('data', (chunk: Buffer) => (said += chunk));
      const timer = setTimeout(() => guest.kill('SIGKILL'), maxMs);
      await new Promise((resolve) => guest.on('close', resolve));
      clearTimeout(timer);
      const hasAmx = /\bamx_tile\b/.test(readProc('cpuinfo'));
      const reason = hasAmx ? amxReason : 'User Mode Linux does not start here';
      if (skipped(said.includes('GUEST STARTED'), 'cgroup v2', reason)) context.skip();
      expect(said).toContain('GUEST ENDED WITH 0');
      expect(said).toMatch(/Tests\s+6 passed/);
    },
    maxMs + 20_000,
  );
});

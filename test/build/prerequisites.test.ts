import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { problemsOf } from '../../scripts/prerequisites.mjs';
import { packageRoot } from '../../src/native/load.ts';

const good = {
  platform: 'linux',
  arch: 'x64',
  node: '26.0.0',
  isGlibc: true,
  versions: { python3: '3.11.2', make: '4.3', 'g++': '16.1.0' },
};

describe('what a build needs', () => {
  it('is available on the oldest supported host and on newer ones', () => {
    expect(problemsOf(good)).toEqual([]);
    expect(problemsOf({ ...good, arch: 'arm64', node: '28.1.0' })).toEqual([]);
  });

  it('is reported completely, with the command that installs it', () => {
    expect(problemsOf({ ...good, versions: { python3: null, make: null, 'g++': '10.2.1' } })).toEqual([
      'python3 is missing (for node-gyp)',
      'make is missing (for the addons and knot)',
      'g++ is 10.2.1; 16 or newer is needed (for the addons and knot, which are C++23)',
      'on Debian and Ubuntu: apt-get install python3 make g++',
      'if the distribution has an older g++: sudo scripts/install-gcc.sh',
    ]);
  });

  it.each([
    [{ node: '18.20.4' }, /^Node.js is 18.20.4; 26 or newer/],
    [{ node: '24.24.0' }, /^Node.js is 24.24.0/],
    [{ isGlibc: false }, /musl/],
    [{ arch: 'riscv64' }, /riscv64; supported are x64 and arm64/],
    [{ platform: 'darwin' }, /darwin; Stellwerk runs on Linux/],
  ])('refuses %o', (change, message) => {
    expect(problemsOf({ ...good, ...change })).toEqual([expect.stringMatching(message)]);
  });

  it('ends a build before anything is installed', () => {
    const path = mkdtempSync(join(tmpdir(), 'path-'));
    try {
      symlinkSync(process.execPath, join(path, 'node'));
      const { status, stderr } = spawnSync(process.execPath, [join(packageRoot(), 'scripts/build.mjs')], {
        encoding: 'utf8',
        env: { PATH: path },
      });
      expect(status).toBe(1);
      expect(stderr).toContain('apt-get install python3 make g++');
    } finally {
      rmSync(path, { recursive: true });
    }
  });
});

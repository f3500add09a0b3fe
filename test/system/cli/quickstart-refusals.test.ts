import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const isRoot = process.getuid?.() === 0;
let home: string;
let server: Server;
let port: number;
beforeAll(async () => {
  server = createServer();
  // The following ports belong to the cluster too: one for each web instance of a node.
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  port = (server.address() as { port: number }).port;
});
afterAll(() => {
  server.close();
});
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'quickstart-'));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

const quickstart = (...args: readonly string[]) =>
  spawnSync(join(packageRoot(), 'bin', 'stellwerk'), ['quickstart', ...args], {
    encoding: 'utf8',
    timeout: 30_000,
    env: { PATH: process.env.PATH, HOME: home },
  });

describe('a quickstart that cannot start says why and what to do, and leaves nothing behind', () => {
  it('if another program has the port', () => {
    // Both ports are between 1024 and 65000.
    const web = String(port > 40_000 ? 30_000 : 50_000);
    const { status, stderr } = quickstart('--port', String(Math.min(port, 65_000)), '--web-port', web);
    expect(stderr).toContain(`in use by another program: 127.0.0.1:${port}/tcp`);
    expect(stderr).toMatch(/use free ports:\n {2}stellwerk quickstart --port \d+ --web-port \d+\n$/);
    expect([status, readdirSync(home)]).toEqual([1, []]);
  });

  it.skipIf(skipped(isRoot, 'a full disk', 'needs root'))('if the disk is full', () => {
    const small = join(home, 'small');
    mkdirSync(small);
    expect(spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'none', small]).status).toBe(0);
    try {
      const { status, stderr } = quickstart('--dir', join(small, 'cluster'));
      expect(stderr).toContain('of free disk space and needs 64 MiB; free some, or choose another folder with --dir');
      expect([status, existsSync(join(small, 'cluster'))]).toEqual([1, false]);
    } finally {
      spawnSync('umount', [small]);
      rmSync(small, { recursive: true });
    }
  });

  const noPgrep = missingPrograms('pgrep');
  it.skipIf(skipped(noPgrep === null, 'a second quickstart in one folder', noPgrep ?? ''))(
    'if a cluster runs from the same folder',
    async () => {
      const dir = join(home, 'cluster');
      const first = spawn(join(packageRoot(), 'bin', 'stellwerk'), ['quickstart', '--dir', dir], {
        env: { PATH: process.env.PATH, HOME: home },
      });
      try {
        let output = '';
        for await (const text of first.stdout) {
          output += text;
          if (output.includes('http://127.0.0.1')) break;
        }
        const { status, stderr } = quickstart('--dir', dir);
        expect(stderr).toContain(`a cluster runs from ${dir} already. End it with Ctrl-C where it was started`);
        expect([status, first.exitCode]).toEqual([1, null]);
      } finally {
        first.kill('SIGINT');
        // The reader of its output has ended, but it must still end its cluster.
        expect(await once(first, 'exit')).toEqual([0, null]);
        const trees = spawnSync('pgrep', ['--full', `lithos tree --config ${dir}`], { encoding: 'utf8' });
        expect(trees.stdout).toBe('');
        rmSync(dir, { recursive: true, force: true });
      }
    },
  );

  it('if the folder is not writable', () => {
    const { status, stderr } = quickstart('--dir', '/proc/cluster');
    expect(stderr).toContain('cannot write to /proc/cluster; choose another folder with --dir');
    expect(status).toBe(1);
  });

  it('and exits with 2 for wrong options', () => {
    expect(quickstart('--port', '80')).toMatchObject({ status: 2, stderr: expect.stringContaining('1024 to 65000') });
  });
});

import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { freePort } from '../support/free-port.ts';
import { until } from '../support/until.ts';
import { archive } from './place.ts';

/** Uses nobody if root runs the tests. */
const user = process.getuid?.() === 0 ? { uid: 65534, gid: 65534 } : {};

describe('the portable archive, unpacked read-only in a folder with spaces, for an ordinary user', () => {
  let top: string;
  let program: string;
  let home: string;
  beforeAll(() => {
    top = mkdtempSync(join(tmpdir(), 'archive-'));
    chmodSync(top, 0o755);
    const folder = join(top, 'My Programs');
    mkdirSync(folder);
    execFileSync('tar', ['--extract', '--file', archive(), '--directory', folder]);
    program = join(folder, readdirSync(folder)[0]!);
    execFileSync('chmod', ['--recursive', 'a-w', program]);
    home = join(top, 'home');
    mkdirSync(home);
    if (user.uid !== undefined) chownSync(home, user.uid, user.gid);
  });
  afterAll(() => {
    execFileSync('chmod', ['--recursive', 'u+w', program]);
    rmSync(top, { recursive: true, force: true });
  });

  // PATH contains no Node.js, so the archive must use its own.
  const options = () => ({ cwd: home, env: { PATH: '/usr/sbin:/sbin:/bin', HOME: home }, ...user });
  const run = (name: string, ...args: readonly string[]) => {
    const { status, stdout, stderr } = spawnSync(join(program, 'bin', name), args, { ...options(), encoding: 'utf8' });
    return { status, output: stdout + stderr };
  };

  it('every program prints its help', () => {
    for (const name of ['stellwerk', 'lithos', 'cantal', 'cantal-agent', 'verwalter', 'vagga']) {
      expect(run(name, '--help')).toMatchObject({ status: 0, output: expect.stringMatching(/usage/i) });
    }
  });

  it('the doctor finds all files as they were packaged', () => {
    const { output } = run('stellwerk', 'doctor');
    expect(output).toMatch(/^yes +packageFiles .* as they were packaged$/m);
    expect(output).toMatch(/^yes +nativeAddons/m);
    expect(output).toContain(join(program, 'bin', 'node'));
  });

  it('vagga reads a project', () => {
    writeFileSync(
      join(home, 'vagga.yaml'),
      'containers: { c: { setup: [] } }\ncommands: { hello: !Command { container: c, run: a } }\n',
    );
    expect(run('vagga', '_list')).toEqual({ status: 0, output: 'hello\n' });
  });

  it('the agent serves the web UI', async () => {
    const port = await freePort();
    const words = ['agent', '--port', String(port), '--storage-dir', home, '--config-dir', home, '--log-dir', home];
    const agent = spawn(join(program, 'bin', 'stellwerk'), words, options());
    let log = '';
    agent.stderr.on('data', (chunk) => {
      log += chunk;
    });
    const ended = new Promise((resolve) => agent.once('exit', resolve));
    try {
      const load = async () => (await fetch(`http://127.0.0.1:${port}/`)).text();
      const page = await until(load, { retryErrors: true, tell: () => log });
      expect(page, log).toContain('<title>Stellwerk</title>');
    } finally {
      agent.kill();
      await ended;
    }
  });
});

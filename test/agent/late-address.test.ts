import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

const folder = mkdtempSync(join(tmpdir(), 'late-address-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each([
  ['agent', ['--config-dir', folder, '--storage-dir', folder, '--log-dir', folder, '--open-cluster']],
  ['cantal-agent', ['--cluster-name', 'c', '--open-cluster']],
])('%s exits with a code after which systemd tries again if no interface has its address', (name, words) => {
  const line = [join(packageRoot(), 'bin/stellwerk.js'), name, '--host', '192.0.2.1', ...words];
  const env = { PATH: process.env.PATH, NOTIFY_SOCKET: join(folder, 'notify') };
  const { status, stderr } = spawnSync(process.execPath, line, { env, encoding: 'utf8', timeout: 60_000 });
  expect(stderr).toMatch(/UDP 192\.0\.2\.1.*stellwerk setup --address IP/);
  expect(status).toBe(3);
});

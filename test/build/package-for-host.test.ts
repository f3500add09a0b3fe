import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

it('a checkout keeps a package that it has not built, and warns of it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'for-host-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'stellwerk_0.4.0-1_arm64.deb');
  writeFileSync(file, 'from elsewhere');
  const output = execFileSync(process.execPath, ['scripts/package/for-host.mjs', file, 'deb', 'arm64']);
  expect(String(output)).toContain('which this checkout has not built');
  expect(readFileSync(file, 'utf8')).toBe('from elsewhere');
});

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

it('each property is awaited, because its test would otherwise pass before it fails', () => {
  const { stdout } = spawnSync('grep', ['-rnE', '--include=*.ts', 'fc[.]assert[(]', 'test'], {
    cwd: packageRoot(),
    encoding: 'utf8',
  });
  const calls = stdout.trim().split('\n');
  expect(calls.length).toBeGreaterThan(100);
  expect(calls.filter((line) => !/\b(?:await|return) fc[.]assert/.test(line))).toEqual([]);
});

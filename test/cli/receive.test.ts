import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { stellwerk } from '../support/cluster/host.ts';

it('stellwerk receive ends without a stack trace if its input is no upload', () => {
  const [node = '', ...program] = stellwerk;
  const { stderr } = spawnSync(node, [...program, 'receive'], { input: 'a script for a shell\n', encoding: 'utf8' });
  expect(stderr).toBe('');
});

import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { stellwerk } from '../support/cluster/host.ts';

it('stellwerk clusters chooses, renames, lists and forgets a cluster', () => {
  const folder = mkdtempSync(join(tmpdir(), 'clusters-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'clusters.json');
  const clusters = ['prod', 'test'].map((name) => ({ name, hosts: [`ssh://deploy@${name}1`] }));
  writeFileSync(file, JSON.stringify({ current: 'prod', clusters }));
  const run = (line: string) => {
    const [program = '', ...words] = [...stellwerk, 'clusters', ...line.split(' ')];
    return spawnSync(program, words, { encoding: 'utf8', env: { ...process.env, STELLWERK_CLUSTERS_FILE: file } });
  };

  expect(run('use tset')).toMatchObject({ status: 2, stderr: expect.stringContaining('did you mean test') });
  expect(run('rename test prod')).toMatchObject({ status: 1, stderr: expect.stringContaining('already knows') });
  for (const line of ['use test', 'rename test lab']) expect(run(line).status, line).toBe(0);
  expect(run('list').stdout).toMatch(/^lab +current +ssh:\/\/deploy@test1$/m);
  expect(run('remove prod').status).toBe(0);
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ current: 'lab', clusters: [{ name: 'lab' }] });
});

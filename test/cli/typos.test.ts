import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { commandNames, programNames } from '../../src/cli/program/names.ts';
import { packageRoot } from '../../src/native/load.ts';

const folder = mkdtempSync(join(tmpdir(), 'typos-'));
for (const name of programNames) symlinkSync(join(packageRoot(), 'bin/stellwerk.js'), join(folder, name));
writeFileSync(join(folder, 'vagga.yaml'), 'commands: {}\n');
afterAll(() => rmSync(folder, { recursive: true }));

function run(line: string) {
  const [program = '', ...words] = line.split(' ');
  const env = { ...process.env, XDG_CACHE_HOME: folder };
  return spawnSync(process.execPath, [join(folder, program), ...words], { cwd: folder, env, encoding: 'utf8' });
}

describe('a mistyped command', () => {
  it.each([
    ['stellwerk depoly', 'deploy', 2],
    ['stellwerk help depoly', 'deploy', 2],
    ['stellwerk drain web2', 'hosts drain', 2],
    ['stellwerk --verison', '--version', 2],
    ['stellwerk sync psuh a:/b/c', 'push', 2],
    ['stellwerk cantal agnet', 'agent', 1],
    ['cantal onec', 'once', 1],
    ['cantal tpo --by cpu', 'top', 2],
    ['verwalter stauts --json', 'status', 2],
    ['verwalter help stauts', 'status', 2],
    ['lithos crypt encrpyt', 'encrypt', 2],
    ['lithos crypt help encrpyt', 'encrypt', 2],
    ['vagga _biuld', '_build', 121],
  ])('%s gets the suggestion %s', (line, meant, code) => {
    const { status, stdout, stderr } = run(line);
    expect(stderr.toLowerCase()).toContain(`did you mean ${meant}?`);
    expect([status, stdout]).toEqual([code, '']);
  });

  it('is assumed if the file of "hosts backup" is a verb of backups', () => {
    const { status, stderr } = run('stellwerk hosts backup verify');
    expect([status, stderr]).toEqual([2, expect.stringContaining('did you mean "stellwerk backups ')]);
  });

  it('is not assumed if cantal has values with that name', () => {
    writeFileSync(join(folder, 'tops.meta'), '');
    expect(run('cantal tops').stderr).not.toContain('did you mean');
  });
});

describe('the help of stellwerk', () => {
  it('fits in 40 lines', () => {
    expect(run('stellwerk --help').stdout.trimEnd().split('\n').length).toBeLessThanOrEqual(40);
  });

  it('lists each command once with --all', () => {
    const { stdout } = run('stellwerk help --all');
    expect(stdout.match(/(?<=^ {2})[a-z-]+(?= {2})/gm)).toEqual(commandNames);
  });

  it('is that of a command if one is named', () => {
    expect(run('stellwerk help sync push').stdout).toMatch(/^Usage: stellwerk sync push/);
  });
});

import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const mark = 'with uncommitted changes';

/** The project is the folder `shop` of a repository, and r1 has its first commit. */
async function start() {
  const commands = await modelCommands(new ModelCluster(1));
  const top = commands.folder('all', { '.gitignore': '*.log\n', 'other/a.txt': '1' });
  const cwd = commands.project('all/shop', { 'a.txt': '1' });
  const git = (line: string) =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.test', ...line.split(' ')], { cwd: top });
  for (const line of ['init -q', 'add .', 'commit -qm first']) git(line);
  const deploy = (files: Readonly<Record<string, string>>, line = 'deploy'): Promise<string> => {
    commands.folder('all', files);
    return commands.exits(0, line, { cwd });
  };
  expect(await deploy({ 'other/a.txt': '2', 'other/new.txt': '', 'shop/a.log': '' })).not.toContain(mark);
  return { ...commands, git, deploy };
}

describe('a release with uncommitted changes', () => {
  it('is marked until they are committed, also after the change of a secret', async () => {
    const { deploy, exits, git, app } = await start();
    const output = await deploy({ 'shop/a.txt': '2' });
    expect(output).toContain(`r2   same commit as r1, ${mark}`);
    expect(output).toContain('Not committed, so the release is marked: a.txt.');
    expect(await deploy({})).toContain('Nothing has changed');
    await exits(0, 'secrets set shop KEY', { input: 'x' });
    git('commit -qam second');
    expect(await deploy({})).not.toContain(mark);
    expect((await app('shop')).releases.map(({ uncommitted }) => uncommitted)).toEqual([
      undefined,
      true,
      true,
      undefined,
    ]);
    expect(await exits(0, 'releases list shop')).toMatch(/r2 .* [\da-f]{7} \(with uncommitted changes\) first/);
  });

  it('is marked for an untracked file that it has, and stays marked in a promotion', async () => {
    const { deploy, exits } = await start();
    expect(await deploy({ 'shop/new.txt': '' }, 'deploy --stage qa')).toContain(mark);
    expect(await exits(0, 'releases promote qa --app shop')).toContain(mark);
    expect(await exits(0, 'releases list shop')).toContain(mark);
  });

  it('is not made for an edit without effect', async () => {
    const { deploy } = await start();
    expect(await deploy({ 'shop/stellwerk.yaml': '# A comment\n' })).toContain('Nothing has changed');
  });
});

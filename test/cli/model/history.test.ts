// No checkout undoes a commit unasked.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { deploy } from '../../../src/apps/deployment/deploy.ts';
import { Report } from '../../../src/apps/deployment/report.ts';
import { deployRequest } from '../../../src/apps/project/deploy-request.ts';
import { connectCluster } from '../../../src/client/cluster.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

async function repository() {
  const commands = await modelCommands(new ModelCluster(1));
  const cwd = commands.folder('site', { 'stellwerk.yaml': 'name: site\n' });
  const git = (words: string, seconds = 0) =>
    execFileSync('git', ['-c', 'user.name=anna', '-c', 'user.email=anna@example.com', ...words.split(' ')], {
      cwd,
      stdio: 'pipe',
      env: { ...process.env, GIT_COMMITTER_DATE: `${1_700_000_000 + seconds} +0000` },
    });
  git('init -b main');
  return {
    ...commands,
    cwd,
    git,
    commit(name: string, seconds = 0) {
      commands.folder('site', { 'index.html': name });
      for (const words of ['add .', `commit -m ${name}`, `tag ${name}`]) git(words, seconds);
    },
    shallow(name: string) {
      git(`clone --depth 1 --branch ${name} file://${cwd} ../${name}`);
      return { cwd: join(cwd, '..', name) };
    },
  };
}

it('refuses an older shallow clone, and deploys a later one without a question', async () => {
  const { commit, shallow, exits, cwd } = await repository();
  for (const name of ['one', 'two', 'three']) commit(name);
  await exits(0, 'deploy', { cwd });
  expect(await exits(1, 'deploy', shallow('one'))).toContain('does not follow r1 by root');
  for (const name of ['four', 'five', 'six']) commit(name);
  await exits(0, 'deploy', shallow('six'));
  await exits(1, 'deploy', shallow('five'));
});

it('compares the times if both clones are shallow', async () => {
  const { commit, shallow, exits } = await repository();
  for (const [seconds, name] of ['one', 'two', 'three'].entries()) commit(name, seconds);
  await exits(0, 'deploy', shallow('three'));
  const old = shallow('one');
  await exits(1, 'deploy', old);
  await exits(0, 'deploy --yes', old);
});

it('refuses the shallow clone of a branch that lacks the serving commit', async () => {
  const { commit, shallow, exits, git, cwd } = await repository();
  for (const name of ['one', 'fix']) commit(name);
  await exits(0, 'deploy', { cwd });
  git('checkout -b other one');
  commit('feature', 60);
  await exits(1, 'deploy', shallow('feature'));
});

it('asks before the promotion of a stage that lacks a commit of production', async () => {
  const { commit, exits, cwd } = await repository();
  commit('one');
  await exits(0, 'deploy --stage staging', { cwd });
  commit('fix');
  await exits(0, 'deploy', { cwd });
  expect(await exits(1, 'releases promote staging', { cwd })).toContain('does not follow r1');
  commit('two');
  await exits(0, 'deploy --stage staging', { cwd });
  await exits(0, 'releases promote staging', { cwd });
});

it('refuses a release if another one has come between its check and its start', async () => {
  const { commit, shallow, exits, cwd, access, app } = await repository();
  commit('one');
  await exits(0, 'deploy', { cwd });
  for (const name of ['two', 'three']) commit(name);
  const cluster = await connectCluster(access, []);
  let overtaking: Promise<string> | undefined;
  const upload: NonNullable<typeof access.upload> = async (wish) => {
    overtaking ??= exits(0, 'deploy', { cwd });
    await overtaking;
    return access.upload?.(wish);
  };
  const [report, options] = [new Report({ write() {} }), { ...access, upload, json: false, wait: true }];
  const connect = async (name: string) => ({ app: name, cluster, report, options });
  const connections = {
    folder: shallow('two').cwd,
    report,
    options,
    connect,
    connectToProject: connect,
    connectAt: () => connect,
    clusterAt: async () => cluster,
  };
  await expect(
    deploy(connections, deployRequest(undefined, { builder: 'vagga', cache: true, verbose: false })),
  ).rejects.toThrow('r2 of site by root has come first (three).');
  cluster.close();
  expect((await app('site')).release).toBe(2);
});

it('accepts the shallow clone of a fix for a commit that was rolled back', async () => {
  const { commit, shallow, exits, cwd } = await repository();
  for (const [seconds, name] of ['good', 'bad'].entries()) {
    commit(name, seconds);
    await exits(0, 'deploy', { cwd });
  }
  await exits(0, 'secrets set site KEY', { input: 'new' });
  await exits(0, 'rollback site');
  commit('fix', 2);
  await exits(0, 'deploy', shallow('fix'));
});

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ensureText } from '../../../../src/apps/setup/files.ts';
import { fetchBranch } from '../../../../src/features/builder/git/fetch.ts';
import { keepMs } from '../../../../src/features/builder/git/kept-refs.ts';
import { receivePack } from '../../../../src/features/builder/git/receive-pack.ts';
import {
  completeCommits,
  joinHistories,
  prepareRepository,
  shallowCommits,
  tidyRepository,
} from '../../../../src/features/builder/git/repository.ts';
import { scratchFolder } from '../../../support/scratch.ts';
import { gitEnv } from './git-env.ts';

async function setUp() {
  const { dir, remove } = scratchFolder('git-', 'disk');
  onTestFinished(remove);
  const [source, cache] = [join(dir, 'source'), join(dir, 'cache')];
  for (const folder of [source, cache]) mkdirSync(folder);
  const bytes = (line: string, input = '', cwd = source): Buffer =>
    execFileSync('git', line.split(' '), { cwd, input, env: gitEnv, stdio: 'pipe' });
  const git = (...call: Parameters<typeof bytes>): string => `${bytes(...call)}`.trim();
  git('init -q -b main');
  await prepareRepository(cache);
  let count = 0;
  return {
    ...{ dir, source, cache, git },
    commit(): string {
      git(`commit -q --allow-empty -m ${++count}`);
      return git('rev-parse HEAD');
    },
    /** `revisions` is the input of git-pack-objects(1). */
    push: (id: string, revisions = id, shallow: readonly string[] = []) =>
      receivePack(cache, [id], shallow, Readable.from([bytes('pack-objects -q --revs --stdout', `${revisions}\n`)])),
  };
}

describe('the repository of an app', () => {
  it('refuses a pack that lacks a part of the history, and keeps nothing of it', async () => {
    const { cache, commit, push } = await setUp();
    const [first, second] = [commit(), commit()];
    await expect(push(second, `${second}\n^${first}`)).rejects.toThrow('git has refused the objects');
    expect(await completeCommits(cache)).toEqual([]);
  });

  it('refuses a tree with a folder .git, but accepts the harmless faults of old histories', async () => {
    const { git, commit, push } = await setUp();
    const tree = git(`rev-parse ${commit()}^{tree}`);
    const faulty = git('mktree', `040000 tree ${tree}\t.git\n`);
    await expect(push(git(`commit-tree -m a ${faulty}`))).rejects.toThrow('hasDotgit');
    const person = 'Anna <anna@example.com> 1313584730 +051800';
    const old = git(
      'hash-object -w -t commit --literally --stdin',
      `tree ${tree}\nauthor ${person}\ncommitter ${person}\n\na\n`,
    );
    expect(await push(old)).toEqual([old]);
  });

  it('takes the commit of a tag', async () => {
    const { git, commit, push } = await setUp();
    const id = commit();
    git('tag -m one v1');
    expect(await push(git('rev-parse v1'))).toEqual([id]);
  });

  it('accepts a shallow history, and completes it with the next whole one', async () => {
    const { cache, commit, push } = await setUp();
    const [, second, third] = [commit(), commit(), commit()];
    await push(second, `--shallow ${second}\n${second}`, [second]);
    await joinHistories(cache);
    expect([shallowCommits(cache), await completeCommits(cache)]).toEqual([[second], []]);
    await push(third);
    await joinHistories(cache);
    expect([shallowCommits(cache), await completeCommits(cache)]).toEqual([[], [third, second]]);
  });

  it('deletes the objects of old pushes, but not before a build has had its time', async () => {
    const { cache, git, commit, push } = await setUp();
    const tree = git(`rev-parse ${commit()}^{tree}`);
    const ids = [...'abcdef'].map((text) => git(`commit-tree -m ${text} ${tree}`));
    for (const id of ids) await push(id);
    const stored = (): string => git('cat-file --batch-all-objects --batch-check', '', cache);
    await tidyRepository(cache, Date.now());
    utimesSync(join(cache, 'collected'), 0, 0);
    await tidyRepository(cache, Date.now());
    expect(ids.filter((id) => !stored().includes(id))).toEqual([]);
    await tidyRepository(cache, Date.now() + 2 * keepMs);
    expect(ids.filter((id) => !stored().includes(id))).toEqual([ids[0]]);
  });

  it('deletes what a killed task has left, but not a pack that still arrives', async () => {
    const { cache } = await setUp();
    const [dead, live] = [
      join(cache, 'objects/tmp_objdir-a/pack/tmp_pack'),
      join(cache, 'objects/tmp_objdir-b/pack/tmp_pack'),
    ];
    const lock = join(cache, 'shallow.lock');
    for (const file of [dead, live, lock]) ensureText(file, '');
    for (const path of [dead, lock, join(dead, '../..'), join(live, '../..')]) utimesSync(path, 0, 0);
    await prepareRepository(cache);
    expect([dead, live, lock].filter(existsSync)).toEqual([live]);
  });

  it('tells a branch that is gone from a forge that fails', async () => {
    const { dir, source, cache, git, commit } = await setUp();
    const id = commit();
    git('branch old/fix');
    const fetch = (url: string, branch: string) =>
      fetchBranch(cache, dir, { url, address: null, privateKey: null, hostKeys: [] }, branch);
    expect([await fetch(source, 'main'), await fetch(source, 'fix')]).toEqual([id, null]);
    await expect(fetch(join(dir, 'missing'), 'main')).rejects.toThrow('cannot be fetched');
  });
});

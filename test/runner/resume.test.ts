import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pendingFiles, usualResult } from '../../scripts/tests/pending.mjs';
import { type Result, Results } from '../../scripts/tests/results.mjs';
import { changedPaths, readSource, recentChanges } from '../../scripts/tests/source.mjs';

const [router, vagga] = ['test/system/router/options.test.ts', 'test/system/vagga/run.test.ts'];
const uses = new Map([router, vagga].map((file) => [file, new Set([file])]));

function result(file: string, more: Partial<Result> = {}): Result {
  const outcome = { file, failed: false, ms: 1, cpuMs: 1, tests: [], failures: [], skips: [], log: '' };
  return { ...outcome, variant: 'usual', source: 'old', commit: 'c', at: '2027-01-01', ...more };
}

function pending(results: Result[], changes: Record<string, string[]>, recent: string[] | null = null) {
  const resultOf = (file: string) => results.find((each) => each.file === file) ?? null;
  return [...pendingFiles(uses, { resultOf, changesSince: (id) => changes[id] ?? null, recent }).keys()];
}

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'resume-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

describe('--resume', () => {
  it('continues with the files that have no result', () => {
    expect(pending([result(router)], { old: [] })).toEqual([vagga]);
  });

  it('repeats a file that has failed, or that lacked a program', () => {
    expect(pending([result(router, { failed: true }), result(vagga)], { old: [] })).toEqual([router]);
    const skips = [{ file: router, what: 'routing', reason: 'nginx is missing' }];
    expect(pending([result(router, { skips }), result(vagga)], { old: [] })).toEqual([router]);
  });

  it('judges each file by the changes since its own result', () => {
    const changes = { old: ['src/vagga/a.ts', 'src/apps/router/a.ts'], new: ['src/vagga/a.ts'] };
    expect(pending([result(router), result(vagga)], changes)).toEqual([router, vagga]);
    expect(pending([result(router, { source: 'new' }), result(vagga)], changes)).toEqual([vagga]);
  });

  it('repeats a file whose source is lost', () => {
    expect(pending([result(router, { source: 'lost' }), result(vagga)], { old: [] })).toEqual([router]);
  });

  it('accepts a later success of the long variant, and ignores its failure', () => {
    const [usual, long] = [result(router, { failed: true }), result(router, { at: '2027-01-02' })];
    expect(usualResult(usual, long)).toBe(long);
    expect(usualResult(null, long)).toBe(long);
    expect(usualResult({ ...usual, at: '2027-01-03' }, long)?.failed).toBe(true);
    expect(usualResult(null, { ...long, failed: true })).toBeNull();
  });
});

it('the gate selects a file without a result only by the recent changes', () => {
  expect(pending([], {}, ['src/vagga/a.ts'])).toEqual([vagga]);
  expect(pending([result(vagga)], { old: [] }, ['src/vagga/a.ts'])).toEqual([]);
});

describe('recorded results', () => {
  it('outlast the run, apart for each variant', () => {
    const folder = newFolder();
    const source = new Results(folder).addSource({ a: '1' });
    new Results(folder).add(result(router, { source }));
    const later = new Results(folder);
    expect([later.of(router, 'usual'), later.of(router, 'long')]).toEqual([result(router, { source }), null]);
    expect(later.source(source)).toEqual({ a: '1' });
  });

  it('keep an old source only while a result names it', () => {
    const folder = newFolder();
    const results = new Results(folder);
    const [used, unused] = [results.addSource({ a: '1' }), results.addSource({ a: '2' })];
    results.add(result(router, { source: used }));
    for (const name of readdirSync(join(folder, 'sources'))) utimesSync(join(folder, 'sources', name), 0, 0);
    const fresh = results.addSource({ a: '3' });
    expect([used, unused, fresh].map((id) => results.source(id))).toEqual([{ a: '1' }, null, { a: '3' }]);
  });
});

describe('the source', () => {
  function repository() {
    const folder = newFolder();
    const write = (path: string, text: string) => writeFileSync(join(folder, path), text);
    const commit = (date: string) => {
      const env = { PATH: process.env.PATH, GIT_COMMITTER_DATE: `${date}Z` };
      const script = 'git init -q; git add -A; git -c user.name=a -c user.email=a@example.com commit -qm change';
      execFileSync('sh', ['-ec', script], { cwd: folder, env, stdio: 'pipe' });
    };
    for (const path of ['edited', 'removed', 'script', 'same']) write(path, 'one');
    write('.gitignore', 'built\n');
    commit('2027-01-01T10:00:00');
    return { folder, write, commit };
  }

  it('differs by edits, modes, new and removed files, but not by a commit or an ignored file', () => {
    const { folder, write, commit } = repository();
    const before = readSource(folder)!.source;
    for (const path of ['edited', 'new', 'built']) write(path, 'two');
    rmSync(join(folder, 'removed'));
    chmodSync(join(folder, 'script'), 0o755);
    const after = readSource(folder)!.source;
    expect(changedPaths(before, after).sort()).toEqual(['edited', 'new', 'removed', 'script']);
    commit('2027-01-01T11:00:00');
    expect(changedPaths(after, readSource(folder)!.source)).toEqual([]);
  });

  it('has as recent changes those of the day before the last commit, and the uncommitted ones', () => {
    const { folder, write, commit } = repository();
    expect(recentChanges(folder)).toContain('same');
    write('edited', 'two');
    commit('2027-01-05T09:00:00');
    write('script', 'two');
    commit('2027-01-05T10:00:00');
    write('new', 'one');
    expect(recentChanges(folder)).toEqual(['edited', 'script', 'new']);
    expect(recentChanges(folder, 'HEAD~')).toEqual(['script', 'new']);
  });

  it('is unknown outside a repository', () => {
    const folder = join(newFolder(), 'plain');
    mkdirSync(folder);
    expect(readSource(folder)).toBeNull();
  });
});

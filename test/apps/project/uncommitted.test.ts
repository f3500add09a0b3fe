import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectAt } from '../../../src/apps/project/locate.ts';
import { uncommittedFiles } from '../../../src/apps/project/uncommitted.ts';
import { folder, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();

describe('the uncommitted files of a project', () => {
  it('include those that a build can read in a context above it', () => {
    write({
      ...{ '.gitignore': 'dist\n', '.dockerignore': 'docs\n', 'docs/a': '', 'lib/a': '', 'lib/gone': '' },
      ...{ 'shop/Dockerfile': '', 'shop/stellwerk.yaml': 'build: {context: .., file: Dockerfile}' },
    });
    for (const line of ['init -q', 'add .', '-c user.name=a -c user.email=a@example.test commit -qm first'])
      execFileSync('git', line.split(' '), { cwd: folder });
    const changed = () => uncommittedFiles(projectAt(join(folder, 'shop')), { hasFile: () => false });
    write({ 'docs/a': '2', 'docs/new': '', 'dist/a': '' });
    expect(changed()).toEqual([]);
    write({ 'lib/a': '2', 'lib/n\u00e9w file': '' });
    rmSync(join(folder, 'lib/gone'));
    expect(changed()).toEqual(['../lib/a', '../lib/gone', '../lib/n\u00e9w file']);
  });
});

import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { warnOfIncompleteFiles } from '../../../../src/apps/project/image/incomplete.ts';
import { toBytes } from '../../../../src/base/byte-text.ts';
import { build, folder, top, useProjectFolder, write } from '../../../apps/project/project-folder.ts';
import { skippedWithout } from '../../../support/skipped.ts';

const noGit = skippedWithout('projects in git', 'git');

useProjectFolder();

const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'1'.repeat(64)}\nsize 7\n`;

function git(cwd: string, ...words: readonly string[]): void {
  const options = ['user.name=a', 'user.email=a@example.com', 'protocol.file.allow=always'];
  execFileSync('git', [...options.flatMap((each) => ['-c', each]), ...words], { cwd, stdio: 'pipe' });
}

function warningsOf(...paths: readonly string[]): readonly string[] {
  const warnings: string[] = [];
  warnOfIncompleteFiles(folder, paths.map(toBytes), { warn: (text) => warnings.push(text) });
  return warnings;
}

describe('an incomplete checkout', () => {
  it.skipIf(noGit)(
    'gets a warning for a submodule until it has content, also below the top of the repository',
    async () => {
      write({ '../lib/lib.txt': 'lib', 'index.html': '' });
      for (const words of [['init'], ['add', '.'], ['commit', '-m', 'lib']]) git(join(top, 'lib'), ...words);
      git(top, 'init');
      git(folder, 'submodule', 'add', join(top, 'lib'), 'vendor');
      git(folder, 'add', '.');
      git(folder, 'submodule', 'deinit', '-f', 'vendor');
      expect((await build()).warnings).toEqual([
        expect.stringMatching(/^Submodules without content: vendor\. .*--init/),
      ]);
      expect((await build('files: ["!vendor"]')).warnings).toEqual([]);
      git(folder, 'submodule', 'update', '--init');
      expect(await build()).toMatchObject({ warnings: [], work: ['index.html', 'vendor/lib.txt'] });
    },
  );

  it('gets a warning for pointers of Git LFS, but not for a text that quotes one', async () => {
    write({ 'index.html': `Example:\n${pointer}`, 'bilder/grün.png': pointer });
    expect((await build()).warnings).toEqual([expect.stringMatching(/files: bilder\/grün\.png\. .*git lfs pull$/)]);
  });

  it.each([
    ['../../shared', true],
    ['../../missing', true],
    ['../unsent', true],
    ['/etc/passwd', true],
    ['../sent', false],
    ['../sent/file', false],
    ['..', false],
    ['made-at-run-time', false],
    ['/volume/uploads', false],
    ['/dev/stdout', false],
  ])('with a link to %s gets a warning: %s', (target, isWarned) => {
    write({ '../shared/file': '', 'sent/file': '', unsent: '' });
    mkdirSync(join(folder, 'in'));
    symlinkSync(target, join(folder, 'in/link'));
    const expected = expect.stringContaining(`not deployed: in/link -> ${target}.`);
    expect(warningsOf('/in', '/in/link', '/sent/file')).toEqual(isWarned ? [expected] : []);
  });
});

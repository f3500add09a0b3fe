import { describe, expect, it } from 'vitest';
import { readIgnore } from '../../../src/vagga/dockerfile/language/ignore.ts';
import { matchesName } from '../../../src/vagga/dockerfile/language/wildcard.ts';

describe('a wildcard', () => {
  it.each([
    ['*', '.hidden', true],
    ['*.json', 'package.json', true],
    ['*.json', 'package_json', false],
    ['a**b', 'a-b', true],
    ['?', '😀', true],
    ['?', 'ab', false],
    ['*', 'two\nlines', true],
    ['lock.[a-cx]', 'lock.x', true],
    ['lock.[^a-c]', 'lock.b', false],
    ['[!a]', '!', true],
    ['[z-a]', 'm', false],
    ['[[]id]', '[id]', true],
    ['[\\]]', ']', true],
    ['\\*', '*', true],
    ['\\*', 'a', false],
    ['{a,b}', 'a', false],
    ['(a|b)+', '(a|b)+', true],
    ['[', '[', false],
    ['[a-]', 'a', false],
    ['a\\', 'a', false],
  ])('%j against %j is %s', (pattern, name, matches) => {
    expect(matchesName(pattern, name)).toBe(matches);
  });
});

describe('.dockerignore', () => {
  it.each([
    ['node_modules', ['node_modules', 'node_modules/a/b'], ['web/node_modules', 'node_modules2']],
    ['/build/\n./out\na/../tmp', ['build', 'out/x', 'tmp'], ['a']],
    ['*.md', ['README.md'], ['docs/a.md', 'README.MD']],
    ['*/*.md', ['docs/a.md'], ['a.md', 'docs/deep/a.md']],
    ['**/*.log', ['a.log', 'x/y/a.log'], ['a.logs']],
    ['**.log', ['a.log', 'x/a.log'], ['log']],
    ['a/**/z', ['a/z', 'a/b/c/z'], ['a/bz']],
    ['a/**', ['a/b', 'a/b/c'], ['a']],
    ['*\n!src\nsrc/*.tmp', ['.git', 'src/a.tmp'], ['', 'src', 'src/a.ts']],
    ['docs\n!docs/keep.md', ['docs', 'docs/a.md'], ['docs/keep.md']],
    ['!a\na', ['a'], []],
    ['a\r\n# b\r\n  c  \r\n #d\r\n.\r\n', ['a', 'c', '#d'], ['# b', 'b']],
  ])('%j', (text, excluded, included) => {
    const { isExcluded } = readIgnore(text);
    expect([...excluded, ...included].filter(isExcluded)).toEqual(excluded);
  });

  it('tells which excluded folders may contain an exception', () => {
    const { mayIncludeBelow } = readIgnore('*\n!apps/*/package.json\n!lib/**/*.js');
    const folders = ['apps', 'apps/web', 'lib', 'lib/a/b'];
    expect([...folders, 'apps/web/src', 'node_modules'].filter(mayIncludeBelow)).toEqual(folders);
  });

  it.each(['[a', '!'])('refuses the pattern %s with its line', (pattern) => {
    expect(() => readIgnore(`a\n${pattern}`)).toThrow(`.dockerignore:2: "${pattern}" is not a valid pattern`);
  });
});

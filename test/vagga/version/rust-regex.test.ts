import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compileRustRegex } from '../../../src/vagga/version/rust-regex.ts';

/** For more runs: STELLWERK_RUNS=20000. */
const runs = Number(process.env.STELLWERK_RUNS ?? 200);

function matches(pattern: string, text: string): boolean {
  const compiled = compileRustRegex(pattern);
  if (compiled.kind === 'invalid') throw new Error(compiled.message);
  return compiled.regex.matches(text);
}

function refusal(pattern: string): string {
  const compiled = compileRustRegex(pattern);
  return compiled.kind === 'invalid' ? compiled.message : 'taken';
}

describe('regexes in the syntax of Rust', () => {
  it.each([
    ['^a.c$', 'abc', 'a\nc'],
    ['(?s)^a.c$', 'a\nc', 'ac'],
    ['(?m)^b$', 'a\nb', 'a\nbc'],
    ['(?x) a b # a comment', 'ab', 'a b'],
    ['(?i)readme', 'README', 'REDME'],
    ['^a(?i)b(?-i)c$', 'aBc', 'ABc'],
    ['^a{2,}$', 'aaa', 'a'],
    ['^(?P<name>a|b)+$', 'abba', 'abc'],
    ['^\\p{Greek}\\pL\\P{L}$', 'αz1', 'a11'],
    ['^[]a]+$', ']a', 'b'],
    ['^[^]a]+$', 'b', ']'],
    ['^[-a]+$', '-a', 'b'],
    ['^[a\\-z]+$', 'a-z', 'b'],
    ['^[\\w.]+$', 'ä_1.', '-'],
    ['^[^\\s/]+$', 'ab', 'a b'],
    ['\\Aa\\z', 'a', 'ba'],
    ['^a{2,3}?$', 'aaa', 'aaaa'],
    ['^\\d$', '٣', 'x'],
    ['^a\\/\\#\\&\\-\\{$', 'a/#&-{', 'a'],
    ['^(?U)a+(?-U)$', 'aa', 'b'],
    ['^\\x{e4}\\xe4$', 'ää', 'aa'],
    ['^[[:alpha:]_]+$', 'ac_', 'aä'],
    ['^\\w\\W\\s\\S\\D$', 'ä-\u2003aa', 'ää\u2003aa'],
    ['(?ix) ^a\\ b[#] # [ {\n c$', 'A b#c', 'ab#c'],
    ['(~|.py[co])$', 'a.pyc', 'a.py'],
    ['\\btest\\b', 'a/test.py', 'a/latest.py'],
    ['^\\u00e4[\\u{f6}]\\U0001F600$', 'äö😀', 'u00e4'],
    ['', 'anything', null],
  ])('%s matches %j and not %j', (pattern, good, bad) => {
    expect(matches(pattern, good)).toBe(true);
    if (bad !== null) expect(matches(pattern, bad)).toBe(false);
  });

  it.each([
    ['(?=a)', 'look-around'],
    ['(?<!a)', 'look-around'],
    ['(a)\\1', 'a reference to a group'],
    ['a{', 'a { that repeats nothing'],
    ['a{1, 2}', 'a { that repeats nothing'],
    ['*a', 'missing argument to repetition'],
    ['(a', 'missing closing )'],
    ['a)(b', 'unexpected )'],
    ['[a', 'missing closing ]'],
    ['a\\', 'trailing backslash'],
    ['[z-a]', 'invalid character class range'],
    ['\\p{Nothing}', '\\p{Nothing}'],
    ['\\y', '\\y'],
    ['\\Qa', 'before each special character'],
    ['[[:alpha:]_&&[^b]]', '"&&" in a class'],
    ['[a-z--[aeiou]]', '"--" in a class'],
    ['[a-c~~b-d]', '"~~" in a class'],
    ['[a[b]]', '"[" in a class'],
    ['(?x)[a - z]', '" " in a class'],
    ['[\\W_]', '\\W in a class'],
    ['\\<foo', 'a word boundary'],
    ['a(?x: b)', 'only as (?x) at the start'],
    ['a**', 'invalid nested repetition'],
    ['(a{1000}){1000}', 'invalid repeat count'],
    ['a{3,2}', 'invalid repeat count'],
    ['a{99999}', 'invalid repeat count'],
    [`${'('.repeat(5000)}${')'.repeat(5000)}`, 'nests too deeply'],
  ])('%s is refused, and the message says why', (pattern, why) => {
    expect(refusal(pattern)).toContain(why);
  });

  it('report whether a prefix matches with any suffix', () => {
    const compiled = compileRustRegex('(^|/)\\.git($|/)|~$|^a\\W|^b/$');
    if (compiled.kind === 'invalid') throw new Error(compiled.message);
    expect(compiled.regex.matchesWhateverFollows('x/.git/')).toBe(true);
    expect(compiled.regex.matchesWhateverFollows('x~/')).toBe(false);
    expect(compiled.regex.matchesWhateverFollows('a/')).toBe(true);
    expect(compiled.regex.matchesWhateverFollows('a')).toBe(false);
    expect(compiled.regex.matchesWhateverFollows('b/')).toBe(false);
    expect(compiled.regex.matchesWhateverFollows('.github/')).toBe(false);
  });

  it('refuse a text whose word boundaries RE2 would find elsewhere', () => {
    expect(() => matches('\\btest', 'übertest')).toThrow('for übertest: a word boundary works only for names in ASCII');
    expect(matches('\\\\btest', 'ü\\btest')).toBe(true);
  });

  it('match in linear time', () => {
    // With backtracking, these matches would never end.
    for (const pattern of ['^(\\w+/?)+\\.pyc$', '(a|a)*$', '(a*)*b', '(.*)(.*)(.*)(.*)x$']) {
      expect(matches(pattern, `${'a'.repeat(4000)}!`)).toBe(pattern === '(a|a)*$');
    }
    expect(matches('^(\\w+/?)+\\.pyc$', 'some/long_folder_name/module.pyc')).toBe(true);
  });

  const pieces = [
    'a',
    'b',
    '/',
    '.',
    '^',
    '$',
    '(',
    ')',
    '(?:',
    '|',
    '*',
    '+',
    '?',
    '[',
    ']',
    '[^',
    '-',
    '&&',
    '\\b',
    '\\w',
    '\\',
    '{2}',
    '{',
    '~',
    'ä',
    '😀',
  ];
  const pattern = fc.array(fc.constantFrom(...pieces), { maxLength: 12 }).map((parts) => parts.join(''));
  const text = fc
    .array(fc.constantFrom('a', 'b', '/', '.', '~', 'ä', '\n'), { maxLength: 6 })
    .map((parts) => parts.join(''));

  it('any text gives a regex or a message', async () => {
    await fc.assert(
      fc.property(fc.oneof(fc.string({ maxLength: 30 }), pattern), (source) => {
        const compiled = compileRustRegex(source);
        if (compiled.kind === 'invalid') expect(compiled.message).not.toBe('');
        else expect(typeof compiled.regex.matches('a/b')).toBe('boolean');
      }),
      { numRuns: runs },
    );
  });

  it('a prefix accepted by matchesWhateverFollows matches with any suffix', async () => {
    await fc.assert(
      fc.property(pattern, text, text, (source, start, rest) => {
        const compiled = compileRustRegex(source);
        if (compiled.kind === 'invalid' || !compiled.regex.matchesWhateverFollows(start)) return;
        expect(compiled.regex.matches(start + (source.includes('\\b') ? rest.replaceAll('ä', 'a') : rest))).toBe(true);
      }),
      { numRuns: runs },
    );
  });
});

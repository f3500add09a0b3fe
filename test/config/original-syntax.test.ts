import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Composer } from 'yaml';
import { readConfig } from '../../src/config/load.ts';
import { formatProblem } from '../../src/config/problem.ts';
import { list, mapping, optional, record, required } from '../../src/config/record.ts';
import { integer, type Schema, text } from '../../src/config/schema.ts';
import { tagged } from '../../src/config/tagged.ts';
import { parseDocument } from '../../src/config/yaml-document.ts';

// Files of the original tools extend YAML 1.2 or interpret it differently.

const table = mapping(text, text);
const step = tagged({
  Sh: text,
  Env: table,
  Install: list(text),
  Dir: record('!Dir', { mode: required(integer({ min: 0, max: 4095 })) }),
});
const nothing: ReadonlyMap<string, string> = new Map();
const schema = record('a file', {
  steps: optional(list(step), []),
  environ: optional(table, nothing),
  folders: optional(mapping(text, mapping(text, text)), new Map<string, ReadonlyMap<string, string>>()),
  words: optional(list(text), []),
});

const load = (source: string | Uint8Array, by: Schema<unknown> = schema) =>
  readConfig('f.yaml', Buffer.from(source), by);
const read = (source: string | Uint8Array) => {
  const loaded = readConfig('f.yaml', Buffer.from(source), schema);
  if (loaded.kind === 'refused') throw new Error(loaded.problems.map(formatProblem).join('\n'));
  return loaded.value;
};
const problemsOf = (source: string | Uint8Array): readonly string[] => {
  const loaded = load(source);
  return loaded.kind === 'refused' ? loaded.problems.map(formatProblem) : [];
};

describe('the syntax of the original tools', () => {
  it('a tag before a mapping on its line is the tag of the mapping', () => {
    expect(read('steps:\n- !Env A: b\n  C: d\n- !Sh x\n').steps).toEqual([
      {
        tag: 'Env',
        value: new Map([
          ['A', 'b'],
          ['C', 'd'],
        ]),
      },
      { tag: 'Sh', value: 'x' },
    ]);
    expect(read('steps:\n- &e !Env A: b\n- *e\n').steps).toHaveLength(2);
  });

  it('a mapping may begin on the line of its key', () => {
    expect(read('folders: run: { mode: 1 }\n').folders).toEqual(new Map([['run', new Map([['mode', '1']])]]));
  });

  it('the keys after an anchor are its mapping, indented or not', () => {
    expect(read('_t:\n  vars: &v\n  A: b\n  C: d\nenviron: *v\n').environ.size).toBe(2);
  });

  it('an alias of a tagged value is accepted where no tag is expected', () => {
    expect(read('steps:\n- &e !Env\n  PORT: 5433\nenviron: *e\n').environ).toEqual(new Map([['PORT', '5433']]));
  });

  it('merge keys and !*Unpack work in every file', () => {
    const merged = read('_common: &c { LANG: C.UTF-8, ROLE: none }\nenviron:\n  <<: *c\n  ROLE: web\n').environ;
    expect(Object.fromEntries(merged)).toEqual({ ROLE: 'web', LANG: 'C.UTF-8' });
    const lists = '_a: &a [one]\n_b: &b\n- two\n- three\n';
    expect(read(`${lists}words:\n- !*Unpack [*a, *b]\n- four\n`).words).toEqual(['one', 'two', 'three', 'four']);
  });

  it('a file that cannot include others says so', () => {
    expect(problemsOf('environ: !*Include other.yaml\n')).toEqual([
      'f.yaml:1:20: !*Include: this file cannot include others',
    ]);
  });

  it('an empty value is an empty list or mapping', () => {
    expect(read('steps:\n- !Install\n- !Env\nwords:\n').steps).toEqual([
      { tag: 'Install', value: [] },
      { tag: 'Env', value: new Map() },
    ]);
    expect(load('all:\n', record('a file', { all: required(list(text)) }))).toMatchObject({ value: { all: [] } });
  });

  it('numbers are decimal, octal with 0o', () => {
    for (const written of ['420', '0o644', '4_20', '0x1A4']) {
      expect(read(`steps: [!Dir { mode: ${written} }]`).steps).toEqual([{ tag: 'Dir', value: { mode: 420 } }]);
    }
  });
});

describe('an error message names the cause', () => {
  it('a tag before an alias', () => {
    expect(problemsOf('_a: &a [x]\nwords: !Install *a\n')).toEqual([
      expect.stringMatching(/^f\.yaml:2:\d+: a tag or an anchor before an alias; remove it$/),
    ]);
  });

  it('a tab or a special space where YAML needs a space', () => {
    expect(problemsOf('environ:\n\tA: b\n  C: d\n')[0]).toMatch(
      /^f\.yaml:2:\d+: a tab in the indentation; use spaces$/,
    );
    const special = /^f\.yaml:2:\d+: the character U\+00A0 instead of a space; type the space again$/;
    expect(problemsOf('environ:\n  A:\u00a0b\n  C: d\n')[0]).toMatch(special);
    expect(read('environ: { A: "b:\u00a0c" }\n').environ).toEqual(new Map([['A', 'b:\u00a0c']]));
  });

  it('a tag before a key', () => {
    expect(problemsOf('environ: { !Env A: b }\n')).toEqual([
      'f.yaml:1:17: environ: tag !Env of a key; expected it behind the colon, before the value',
    ]);
  });
});

describe('encodings', () => {
  const source = 'environ:\r\n  A: é\r\nwords: [ "x" ]\r\n';
  const utf16 = Buffer.from(`\ufeff${source}`, 'utf16le');
  it('UTF-8 with a byte order mark, UTF-16 in both orders and line ends of Windows are read', () => {
    for (const bytes of [Buffer.from(`\ufeff${source}`), utf16, Buffer.from(utf16).swap16()]) {
      expect(read(bytes)).toMatchObject({ environ: new Map([['A', 'é']]), words: ['x'] });
    }
    expect(read('steps:\r\n- !Sh |\r\n  a\r\n  b\r\n').steps).toEqual([{ tag: 'Sh', value: 'a\nb\n' }]);
  });

  it('others are refused by name', () => {
    for (const bytes of [Buffer.from([0xff, 0xfe, 0, 0, 0x61, 0, 0, 0]), utf16.subarray(2)]) {
      expect(problemsOf(bytes)).toEqual([
        'f.yaml:1:1: UTF-32, binary data, or UTF-16 without a byte order mark; expected UTF-8 text',
      ]);
    }
    expect(problemsOf(Buffer.from([0xff, 0xfe, 0x00, 0xdc]))).toEqual(['f.yaml:1:1: damaged UTF-16 text']);
  });
});

describe('a damaged file', () => {
  it('is read up to the hundredth problem in a document', () => {
    const damaged = (lines: number) => 'a: "b" c\n'.repeat(lines);
    expect(problemsOf(damaged(5_000))).toHaveLength(100);
    // The document exists only after its last line has been read.
    expect([10, 5_000].map((lines) => parseDocument(damaged(lines), 'failsafe').root === null)).toEqual([false, true]);
  });

  it('is read up to the hundredth misplaced token', () => {
    const next = vi.spyOn(Composer.prototype, 'next');
    onTestFinished(() => next.mockRestore());
    expect(problemsOf('}'.repeat(5_000))).toHaveLength(100);
    expect(next.mock.calls.length).toBeGreaterThanOrEqual(100);
    expect(next.mock.calls.length).toBeLessThan(500);
  });
});

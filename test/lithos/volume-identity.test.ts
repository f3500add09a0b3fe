import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { BadInput, parse } from '../../src/base/schema.ts';
import { volumeClaim } from '../../src/lithos/tree/messages.ts';
import { claimVolume, identityProblem, isSuperseded, noteUse } from '../../src/lithos/volumes/identity.ts';
import { inspectFolder, inspectVolume, recordPathOf } from '../../src/lithos/volumes/record.ts';

let dir = '';
let path = '';
const first = { id: 'a', generation: 1 };
const second = { id: 'a', generation: 2 };
const free = { holder: null, maySetAside: true, nowMs: 1_000 };
const problem = (expected = first) => identityProblem(path, inspectVolume(path), expected);

/** Creates the volume as its first start does, and writes a file. */
function created(): void {
  claimVolume(path, { ...first, content: 'create' }, free);
  mkdirSync(path);
  noteUse(path, 2_000);
  writeFileSync(join(path, 'file'), 'data');
}

/** Birth times have the resolution of a clock tick. */
function replaceBy(make: () => unknown): void {
  const { stamp } = inspectFolder(path)!;
  renameSync(path, `${dir}/disk`);
  do {
    rmSync(path, { recursive: true, force: true });
    make();
  } while (inspectFolder(path)?.stamp === stamp);
}

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'volumes-'));
  path = join(dir, 'shop', 'data');
});
afterEach(() => rmSync(dir, { recursive: true }));

describe('the identity of a volume', () => {
  it('lets the first start create the folder, but no later one', () => {
    expect(problem()).toContain('is missing');
    claimVolume(path, { ...first, content: 'create' }, free);
    expect(problem()).toBeNull();
    created();
    rmSync(path, { recursive: true });
    expect(claimVolume(path, { ...first, content: 'create' }, free)).toBeNull();
    expect(problem()).toContain('is missing');
  });

  it('tells an empty mount point from a volume that its program has emptied', () => {
    created();
    rmSync(join(path, 'file'));
    expect(problem()).toBeNull();
    replaceBy(() => mkdirSync(join(path, 'lost+found'), { recursive: true }));
    expect(problem()).toContain('is missing');
  });

  it('accepts a copy only as the next generation, which makes the original outdated', () => {
    created();
    const record = readFileSync(recordPathOf(path));
    replaceBy(() => execFileSync('cp', ['-a', `${dir}/disk`, path]));
    expect(problem()).toContain('is a copy');
    expect(() => claimVolume(path, { ...second, content: 'keep' }, { ...free, holder: 'db' })).toThrow('used by db');
    claimVolume(path, { ...second, content: 'keep' }, free);
    expect(problem(second)).toBeNull();
    writeFileSync(recordPathOf(path), record);
    expect(problem(second)).toContain('has generation 1');
    expect([first, second].map((expected) => isSuperseded({ path, expected, isExclusive: true }))).toEqual([
      false,
      true,
    ]);
  });

  it('is given to the folder of a running container that has no record yet', () => {
    mkdirSync(path, { recursive: true });
    claimVolume(path, { ...first, content: 'keep' }, { ...free, holder: 'db' });
    expect(problem()).toBeNull();
  });

  it('sets files and an unreadable record aside instead of deleting them', () => {
    created();
    writeFileSync(recordPathOf(path), '{"id":');
    expect(problem()).toContain('is not the volume');
    const empty = { ...second, content: 'empty' } as const;
    expect(() => claimVolume(path, empty, { ...free, maySetAside: false })).toThrow('allow-remove-volumes');
    claimVolume(path, empty, free);
    expect(readdirSync(join(dir, 'shop')).sort()).toEqual([
      '.data.volume',
      '.data.volume@19700101T000001',
      'data@19700101T000001',
    ]);
    expect(readFileSync(`${path}@19700101T000001/file`, 'utf8')).toBe('data');
  });

  it('counts each use, even if the clock goes back', () => {
    created();
    noteUse(path, 0);
    expect(inspectVolume(path)?.used).toBe(2_001);
  });

  it.each([null, { ...first }, { ...first, content: 'delete' }, { id: '../a', generation: 1, content: 'keep' }])(
    'refuses the claim %j',
    (claim) => expect(() => parse(volumeClaim, claim)).toThrow(BadInput),
  );
});

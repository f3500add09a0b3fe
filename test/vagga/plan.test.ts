import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerSpec } from '../../src/native/container.ts';
import { noOptions, parseGlobal } from '../../src/vagga/command-line/global-options.ts';
import { conditionsOf, holds } from '../../src/vagga/fast-path/conditions.ts';
import { keep, trustedFolder } from '../../src/vagga/fast-path/folder.ts';
import { decodeValue, encodeValue } from '../../src/vagga/fast-path/kept-value.ts';
import { unusualSpec } from '../../src/vagga/fast-path/unusual.ts';
import { plainSpec } from '../../src/vagga/run/process.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'vagga-plan-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** A time so much later that all files count as old. */
const later = Date.now() + 3_600_000;

describe('the condition of a plan', () => {
  const input = (name: string, look: 'file' | 'entry' | 'exists', existed = true) => ({
    look,
    path: join(folder, name),
    existed,
  });
  const whole = (...inputs: Parameters<typeof conditionsOf>[0]) => {
    const looked = conditionsOf(inputs, later);
    if ('problem' in looked) throw new Error(looked.problem);
    return looked.conditions;
  };

  it('holds until a file is replaced, created or removed', () => {
    writeFileSync(join(folder, 'file'), 'abc');
    symlinkSync('file', join(folder, 'link'));
    const conditions = whole(
      input('file', 'file'),
      input('link', 'entry'),
      input('none', 'file', false),
      input('link', 'exists'),
    );
    expect(conditions.map(({ kind }) => kind)).toEqual(['file', 'entry', 'absent', 'exists']);
    expect(conditions.every(holds)).toBe(true);
    writeFileSync(join(folder, 'none'), '');
    expect(conditions.map(holds)).toEqual([true, true, false, true]);
    writeFileSync(join(folder, 'other'), 'abc');
    renameSync(join(folder, 'other'), join(folder, 'file'));
    unlinkSync(join(folder, 'link'));
    expect(conditions.map(holds)).toEqual([false, false, false, false]);
  });

  it('is unreliable if a file was just modified, created or removed', () => {
    writeFileSync(join(folder, 'file'), '');
    expect(conditionsOf([input('file', 'file')], Date.now())).toEqual({
      problem: expect.stringContaining('less than 2 seconds'),
    });
    expect(conditionsOf([input('file', 'file', false)], later)).toEqual({
      problem: expect.stringContaining('created or removed'),
    });
    expect(conditionsOf([input('none', 'file')], later)).toEqual({
      problem: expect.stringContaining('created or removed'),
    });
  });

  it('is unreliable on a file system with non-local timestamps', () => {
    expect(conditionsOf([{ look: 'file', path: '/proc/self/status', existed: true }], later)).toMatchObject({
      problem: expect.stringContaining('/proc/self/status'),
    });
  });
});

describe('the folder of plans', () => {
  it('is trusted if it is private to the user and outside the project', () => {
    const env = { XDG_CACHE_HOME: folder };
    const plans = join(folder, 'stellwerk/vagga-plans');
    expect(trustedFolder(env, '/nowhere')).toBe(null);
    expect(keep(plans, '/nowhere', 'a', Buffer.from('x'))).toBe(null);
    expect(trustedFolder(env, '/nowhere')).toBe(plans);
    expect(trustedFolder(env, folder)).toBe(null);
    expect(keep(plans, folder, 'a', Buffer.from('x'))).toContain('containers of the project');
    chmodSync(plans, 0o770);
    expect(trustedFolder(env, '/nowhere')).toBe(null);
  });

  it('is not made in the home of another user', () => {
    if (process.geteuid?.() === 0) chownSync(folder, 1, 1);
    const plans = process.geteuid?.() === 0 ? join(folder, 'a/b') : '/usr/a/b';
    expect(keep(plans, '/nowhere', 'a', Buffer.from('x'))).toContain('home of another user');
    expect(existsSync(join(plans, '..'))).toBe(false);
  });

  it('is not trusted where it is a link or there is no home', () => {
    mkdirSync(join(folder, 'stellwerk'));
    mkdirSync(join(folder, 'real'), { mode: 0o700 });
    symlinkSync('../real', join(folder, 'stellwerk/vagga-plans'));
    expect(trustedFolder({ XDG_CACHE_HOME: folder }, '/nowhere')).toBe(null);
    expect(trustedFolder({}, '/nowhere')).toBe(null);
    expect(trustedFolder({ HOME: 'relative' }, '/nowhere')).toBe(null);
  });
});

describe('a cached configuration', () => {
  type Value =
    null | string | number | boolean | readonly Value[] | ReadonlyMap<Value, Value> | { readonly [key: string]: Value };
  const value = fc.letrec<{ value: Value }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 4 },
      fc.constant(null),
      fc.string({ unit: 'binary' }),
      fc.double({ noNaN: true, noDefaultInfinity: true }).map((number) => (Object.is(number, -0) ? 0 : number)),
      fc.boolean(),
      fc.array(tie('value')),
      fc.array(fc.tuple(tie('value'), tie('value'))).map((entries) => new Map(entries)),
      fc.dictionary(fc.string(), tie('value'), { noNullPrototype: true }),
    ),
  })).value;

  it('round-trips through JSON', async () => {
    await fc.assert(
      fc.property(value, (given) => {
        const encoded = encodeValue(given);
        expect(encoded).not.toBe(undefined);
        if (encoded !== undefined) expect(decodeValue(JSON.parse(JSON.stringify(encoded)))).toEqual(given);
      }),
    );
  });

  it('is not stored if JSON cannot represent it', () => {
    for (const odd of [undefined, Number.NaN, -0, 1n, new Set(), new Date(), () => 1, Symbol('x')]) {
      expect(encodeValue({ list: [new Map([['key', odd]])] })).toBe(undefined);
    }
  });
});

describe('a container of the fast path', () => {
  const namespaces = { user: true, mount: true, pid: true, ipc: true, uts: false, cgroup: false, net: false };
  const spec = (change: Partial<ContainerSpec> = {}): ContainerSpec =>
    plainSpec({
      argv: ['sh'],
      env: {},
      cwd: '/',
      namespaces,
      root: '/r',
      mounts: [{ kind: 'proc', target: '/proc' }],
      ...change,
    });

  it('is accepted for ordinary commands, with or without a network', () => {
    expect(unusualSpec(spec())).toBe(null);
    expect(unusualSpec(spec({ namespaces: { ...namespaces, net: true } }))).toBe(null);
  });

  it('is refused if the native program would start it differently', () => {
    const odd: readonly Partial<ContainerSpec>[] = [
      { writableRoot: true },
      { passedFds: [{ from: 4, to: 3 }] },
      { seccomp: 'default' },
      { rlimits: { nofile: 1 } },
      { cgroups: ['/x'] },
      { stdio: [0, 1, 1] },
      { hostname: 'x' },
      { namespaces: { ...namespaces, user: false } },
      { later: true } as Partial<ContainerSpec>,
    ];
    for (const change of odd) expect(unusualSpec(spec(change)), JSON.stringify(change)).not.toBe(null);
  });
});

describe('a command line that begins without an option', () => {
  it('has the same default options as with Commander', () => {
    expect(parseGlobal(['run', '--not', 'ours'])).toEqual({
      kind: 'parsed',
      words: ['run', '--not', 'ours'],
      options: noOptions,
    });
    // After an option that only removes a variable, Commander reads the rest.
    const { environ: _, ...read } = (parseGlobal(['-E', 'X', 'run']) as { options: typeof noOptions }).options;
    const { environ: __, ...usual } = noOptions;
    expect(read).toEqual(usual);
  });
});

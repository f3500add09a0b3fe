import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { belowTier, relevanceOf } from '../../scripts/tests/relevance.mjs';
import { subjects } from '../../scripts/tests/subjects.mjs';
import { filesOf, isLongOnly } from '../../scripts/tests/suites.mjs';
import { usedBy } from '../../scripts/tests/uses.mjs';
import { packageRoot } from '../../src/native/load.ts';

const files = filesOf('system', []);
const uses = new Map(files.map((file) => [file, usedBy(file)]));
const selectedBy = (...changed: string[]) =>
  [...relevanceOf(changed, uses)].sort(([, a], [, b]) => b - a).map(([file]) => file);

describe('a change', () => {
  it('of a test selects only that test', () => {
    expect(selectedBy('test/system/network/tunnel.test.ts')).toEqual(['test/system/network/tunnel.test.ts']);
  });

  it('of C++ selects the unit tests of its subject', () => {
    const unit = 'test/scanner/export.test.ts';
    expect(relevanceOf(['native/scanner/addon.cc'], new Map([[unit, usedBy(unit)]])).has(unit)).toBe(true);
  });

  it('of a helper selects the tests that import it, also through other helpers', () => {
    expect(selectedBy('test/support/cluster/app-host.ts')).toContain('test/system/deploy/routing.test.ts');
    expect(selectedBy('test/support/cluster/app-host.ts')).not.toContain('test/system/vagga/run.test.ts');
  });

  it('of a fixture or a script selects the tests whose code is beside it', () => {
    expect(selectedBy('test/packages/boot.sh')).toContain('test/packages/recovery.test.ts');
    expect(selectedBy('test/system/lithos/images/probe.sh')).toContain('test/system/lithos/image-mode.test.ts');
  });

  it('of a page selects only the tests that follow it', () => {
    expect(selectedBy('docs/guides/recovery.md')).toEqual(['test/packages/recovery.test.ts']);
    expect(selectedBy('docs/concepts/glossary.md')).toEqual([]);
    expect(selectedBy('SECURITY.md')).toContain('test/packages/ssh-setup.test.ts');
  });

  it('of a part selects its tests and no others, and first the one with its name', () => {
    const selected = selectedBy('src/apps/policy/apps/stages.lua');
    expect(selected[0]).toBe('test/system/deploy/stages.test.ts');
    expect(selected).toContain('test/system/deploy/updates.test.ts');
    expect(selected).not.toContain('test/system/vagga/run.test.ts');
  });

  it('of code that a test starts as a program selects that test', () => {
    expect(selectedBy('test/verwalter/golden/process.ts')).toEqual(['test/integration/verwalter/determinism.test.ts']);
    expect(selectedBy('test/http/wire.test.ts')).toContain('test/integration/http/node-versions.test.ts');
  });

  it('of any part selects the core and the tests that only test:long runs', () => {
    const broad = [...filesOf('core', ['test/']), ...filesOf('long', []).filter(isLongOnly)];
    const selected = relevanceOf(
      ['src/lithos/supervise/step.ts'],
      new Map(broad.map((file) => [file, new Set([file])])),
    );
    expect([...selected.keys()]).toEqual(expect.arrayContaining([...broad, 'test/guest/guest.test.ts']));
  });

  it('of C++ selects the C++ tests', () => {
    expect(selectedBy('native/knot/main.cc')).toContain('native');
  });

  it.each(['src/base/json.ts', 'package-lock.json', 'scripts/bundle.mjs', 'src/a-new-part/main.ts'])(
    'of %s, which has no subject, selects all tests',
    (path) => expect(selectedBy(path).sort()).toEqual(files),
  );

  it('of a small subject comes before one of a large subject', () => {
    const selected = selectedBy('src/vagga/a.ts', 'src/features/ingress/a.ts');
    expect(selected.indexOf('test/system/ingress/sites.test.ts')).toBeLessThan(
      selected.indexOf('test/system/vagga/run.test.ts'),
    );
  });
});

describe('the table of subjects', () => {
  const tests = [...files, ...filesOf('long', [])].map(belowTier);

  it('names only sources and tests that exist', () => {
    const exists = (start: string) => {
      const end = start.lastIndexOf('/') + 1;
      return readdirSync(join(packageRoot(), start.slice(0, end))).some((name) => name.startsWith(start.slice(end)));
    };
    expect(subjects.flatMap(([sources]) => sources).filter((start) => !exists(start))).toEqual([]);
    const starts = subjects.flatMap(([, each]) => each);
    expect(starts.filter((start) => !tests.some((test) => test.startsWith(start)))).toEqual([]);
  });

  it('has a subject for each system test outside the core', () => {
    const starts = subjects.flatMap(([, each]) => each);
    const core = filesOf('core', []);
    const hasSubject = (file: string) => starts.some((start) => belowTier(file).startsWith(start));
    expect(files.filter((file) => !core.includes(file) && !hasSubject(file))).toEqual([]);
  });
});

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { importFaults } from '../../scripts/check-imports.mjs';
import { features, layers } from '../../scripts/import-rules.mjs';

const faults = (file: string, path: string) => importFaults(file, `import { a } from '${path}';\n`);

describe('the direction of imports', () => {
  it('allows the own layer and earlier ones', () => {
    expect(faults('src/apps/host/a.ts', './load/b.ts')).toEqual([]);
    expect(faults('src/apps/host/a.ts', '../storage/b.ts')).toEqual([]);
    expect(faults('src/features/alerts/command/a.ts', '../../../cli/remote/b.ts')).toEqual([]);
    expect(faults('src/cli/a.ts', '../features/alerts/command.ts')).toEqual([]);
  });

  it('names the line, the two layers and the remedy', () => {
    expect(importFaults('src/apps/model/a.ts', "// A comment.\nimport {\n  a,\n} from '../host/b.ts';\n")).toEqual([
      'src/apps/model/a.ts:4 imports src/apps/host/b.ts. apps/model comes before apps/host in scripts/import-rules.mjs, and imports only earlier layers. Move what both need to a layer that both may import, or let the caller pass it in.',
    ]);
  });

  it.each([
    "import type { A } from '../host/b.ts';",
    "export { a } from '../host/b.ts';",
    "import '../host/b.ts';",
    "const b = await import('../host/b.ts');",
    "import a from '../host/b.json' with { type: 'json' };",
  ])('applies to %s', (statement) => {
    expect(importFaults('src/apps/model/a.ts', statement)).toHaveLength(1);
  });

  it('tells folders of the same name apart', () => {
    expect(faults('src/apps/model/a.ts', '../model/b.ts')).toEqual([]);
    expect(faults('src/apps/model/a.ts', '../storage/model/b.ts')).toHaveLength(1);
    expect(faults('src/apps/storage/model/a.ts', '../pool/b.ts')).toHaveLength(1);
  });

  it('gives each part of a feature its own place', () => {
    expect(faults('src/apps/host/a.ts', '../../features/builder/model/b.ts')).toEqual([]);
    expect(faults('src/apps/host/a.ts', '../../features/builder/b.ts')).toHaveLength(1);
    expect(faults('src/features/log-drains/agent.ts', './problems.ts')).toEqual([]);
    expect(faults('src/features/log-drains/records.ts', './agent/routes.ts')).toHaveLength(1);
    expect(faults('src/features/log-drains/agent.ts', './command.ts')).toHaveLength(1);
  });

  it('keeps the four original programs apart', () => {
    const programs = ['vagga', 'lithos', 'cantal', 'verwalter'];
    for (const from of programs)
      for (const to of programs) expect(faults(`src/${from}/a.ts`, `../${to}/b.ts`)).toHaveLength(from === to ? 0 : 1);
  });

  it.each([
    ['src/agent/parts/a.ts', '../../vagga/b.ts'],
    ['src/features/builder/agent.ts', '../../vagga/b.ts'],
    ['src/cli/a.ts', '../sim/b.ts'],
    ['src/cli/a.ts', '../../test/support/b.ts'],
    ['web/src/a.tsx', '../../src/features/alerts/command/b.ts'],
    ['test/a.ts', '../bench/b.ts'],
  ])('refuses in %s the import of %s', (file, path) => {
    expect(faults(file, path)).toHaveLength(1);
  });

  it('refuses a folder that the list lacks', () => {
    expect(importFaults('src/features/new/agent.ts', '')).toEqual([expect.stringContaining('Add its folder')]);
    expect(importFaults('src/agent/new/a.ts', '')).toHaveLength(1);
  });
});

describe('the list of layers', () => {
  it('registers exactly the folders of features', () => {
    expect([...features].sort()).toEqual(readdirSync(join(import.meta.dirname, '../../src/features')).sort());
  });

  it('lets a restricted layer name only earlier ones', () => {
    for (const [at, { only = [] }] of layers.entries())
      expect(layers.slice(0, at).flatMap(({ paths }) => paths)).toEqual(expect.arrayContaining([...only]));
  });
});

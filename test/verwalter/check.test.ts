import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { checkConfigDir, scheduleOnce } from '../../src/verwalter/configuration/check.ts';
import { missingPrograms } from '../../src/verwalter/configuration/missing-programs.ts';

const example = join(import.meta.dirname, '../../examples/quickstart');
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'verwalter-check-'));
  for (const part of ['scheduler', 'templates', 'runtime'])
    cpSync(join(example, part), join(dir, part), { recursive: true });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('verwalter check', () => {
  it('finds nothing wrong with the quickstart', async () => {
    expect(await checkConfigDir(dir, appsLibrary)).toEqual({
      problems: [],
      seen: '1 scheduler file(s), templates quickstart, router',
    });
  });

  it('names every fault with its file', async () => {
    writeFileSync(join(dir, 'scheduler/v1/unused.lua'), 'local x =\n\nreturn');
    writeFileSync(join(dir, 'templates/router/nginx.conf.hbs'), '{{#if}');
    writeFileSync(join(dir, 'templates/quickstart/quickstart.render.yaml'), 'templates: {}\ncommands: []\nmore: 1\n');
    writeFileSync(join(dir, 'runtime/quickstart/numbers.yaml'), 'a: 1\nb: [\n');
    mkdirSync(join(dir, 'machine'));
    writeFileSync(join(dir, 'machine/m.json'), '{"a":\n}');
    const { problems } = await checkConfigDir(dir, appsLibrary);
    const expected = [
      'scheduler/v1/unused.lua:3: unexpected symbol',
      'templates/quickstart/quickstart.render.yaml:3: more: unknown key',
      'templates/router: nginx.conf.hbs: ',
      'runtime/quickstart/numbers.yaml:',
      'machine/m.json:2: ',
    ];
    expect(problems).toEqual(expected.map((text) => expect.stringContaining(join(dir, text))));
  });

  it('warns about missing programs that render files use', () => {
    const file = join(dir, 'templates/quickstart/quickstart.render.yaml');
    const commands = `- !Cmd [no-such-program, x]
- !Condition
  files_changed: [/x]
  commands:
  - !RootCommand [/no/such/program]
  - !Check [sh, -c, "true"]
- !Sh "no-such-program"
`;
    writeFileSync(file, `templates: {}\ncommands:\n${commands}`);
    expect(missingPrograms(dir).filter((text) => text.startsWith(file))).toEqual([
      `${file}:3: !Cmd: this host has no program no-such-program`,
      `${file}:7: !RootCommand: this host has no program /no/such/program`,
    ]);
  });

  it('reports a missing folder', async () => {
    expect((await checkConfigDir(join(dir, 'none'), appsLibrary)).problems).toEqual([
      expect.stringContaining('ENOENT'),
    ]);
  });
});

describe('verwalter schedule', () => {
  const input = (value: unknown): string => {
    writeFileSync(join(dir, 'input.json'), JSON.stringify(value));
    return join(dir, 'input.json');
  };

  it('reads runtime/ for an input without metadata', async () => {
    const main = 'return { scheduler = function(input) return { schedule = { vars = input.runtime } } end }';
    writeFileSync(join(dir, 'scheduler/v1/main.lua'), main);
    rmSync(join(dir, 'runtime'), { recursive: true });
    mkdirSync(join(dir, 'runtime/shop'), { recursive: true });
    writeFileSync(join(dir, 'runtime/shop/v1.yaml'), 'image: shop-v1');
    const shop = { v1: { image: 'shop-v1' } };
    const run = async (given: object) => {
      const { text, warnings, error } = await scheduleOnce({
        library: appsLibrary,
        input: input(given),
        configDir: dir,
        verify: true,
      });
      return [error, JSON.parse(text).vars, warnings];
    };
    expect(await run({})).toEqual([null, { shop }, []]);
    expect(await run({ runtime: { shop } })).toEqual([null, { shop }, []]);
    expect(await run({ runtime: { other: 1 } })).toEqual([null, { other: 1 }, []]);
  });

  it('prints the same schedule for the same input', async () => {
    const nodes = { n: { ip: '127.0.0.1', web_port: 1, router_port: 2 } };
    const numbers = {
      low: { web: 3, worker: 1 },
      load: { rate: 1 },
      high_rpm: 1,
      low_rpm: 1,
      hold_down_seconds: 1,
      image: 'i',
      configs: {},
    };
    const file = input({
      now: 1,
      current_host: 'n',
      current_id: 'x',
      runtime: { quickstart: { numbers, nodes: { nodes } } },
    });
    const result = await scheduleOnce({ library: appsLibrary, input: file, configDir: dir, verify: true });
    expect(result).toMatchObject({ error: null, warnings: [] });
    expect(JSON.parse(result.text)).toMatchObject({ state: { placement: { web: { n: 3 } } } });
  });

  it('reports missing data with its location', async () => {
    expect(
      (await scheduleOnce({ library: appsLibrary, input: input({}), configDir: dir, verify: false })).error,
    ).toContain('nodes.yaml is missing');
    expect(
      (await scheduleOnce({ library: appsLibrary, input: input([]), configDir: dir, verify: false })).error,
    ).toContain('not an object');
    expect(
      (await scheduleOnce({ library: appsLibrary, input: '/no/such', configDir: dir, verify: false })).error,
    ).toContain('ENOENT');
  });

  it('treats warnings and writes to globals as errors in strict mode', async () => {
    const once = (strict: boolean) =>
      scheduleOnce({ library: appsLibrary, input: input({}), configDir: dir, verify: false, strict });
    writeFileSync(join(dir, 'scheduler/v1/main.lua'), "return { scheduler = function() x = 1 return '{}' end }");
    expect(await once(false)).toMatchObject({ error: null });
    expect((await once(true)).error).toContain("x cannot be set; write 'local' before it");
    writeFileSync(join(dir, 'scheduler/v1/main.lua'), `return { scheduler = function() return '{"vars":5}' end }`);
    expect(await once(false)).toMatchObject({ error: null, warnings: ['vars: number, not an object'] });
    expect((await once(true)).error).toContain('vars: number, not an object');
  });
});

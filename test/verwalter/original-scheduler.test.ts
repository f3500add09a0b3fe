import { describe, expect, it } from 'vitest';
import { runScheduler, type SchedulerRun } from '../../src/verwalter/scheduler/engine.ts';

// Compatibility with schedulers of the original verwalter: Lua 5.3, and user modules with any name.

const run = (main: string, more: Record<string, string> = {}, strict = false): Promise<SchedulerRun> =>
  runScheduler({ sources: { 'main.lua': main, ...more }, input: { hosts: ['a', 'b'] }, seed: 1, strict });
const scheduleOf = async (body: string, more: Record<string, string> = {}, head = ''): Promise<unknown> => {
  const result = await run(`${head}\nreturn { scheduler = function(input)\n${body}\nend }`, more);
  if (!result.ok) throw new Error(`${result.message}${result.traceback}`);
  return JSON.parse(result.text ?? '');
};

describe('a file in a legacy code page', () => {
  it('runs, with a warning that names file and line', async () => {
    const latin1 = Buffer.from("\nlocal name = 'Zürich'", 'latin1').toString();
    const result = await run('return { scheduler = function() return { schedule = {} } end }', { 'a/b.lua': latin1 });
    expect(result).toMatchObject({
      ok: true,
      warnings: [expect.stringMatching(/^scheduler\/v1\/a\/b.lua:2: not UTF-8/)],
    });
  });
});

describe('modules of the operator', () => {
  it.each(['func', 'version', 'inspect', 'json', 'repr', 'table'])(
    'take precedence over bundled modules: %s',
    async (name) => {
      const own = { [`${name}.lua`]: "return { mine = function() return 'mine' end }" };
      expect(await scheduleOf(`return { schedule = { require('${name}').mine() } }`, own)).toEqual(['mine']);
    },
  );

  it('do not affect the imports of bundled modules', async () => {
    const own = { 'json.lua': 'return {}', 'func.lua': 'return {}' };
    const body = `local spread, toolbox = require 'stellwerk/spread', require 'stellwerk/toolbox'
      return { schedule = { spread.place { total = 3, nodes = input.hosts }, type(toolbox), type(require('stellwerk/json').encode) } }`;
    expect(await scheduleOf(body, own)).toEqual([{ a: 2, b: 1 }, 'table', 'function']);
  });

  it('can require the standard libraries by name', async () => {
    const names = ['string', 'table', 'math', 'utf8', 'debug', 'coroutine', 'package', '_G'];
    const body = `local same = {}
      for i, name in ipairs { '${names.join("', '")}' } do same[i] = require(name) == _G[name] end
      return { schedule = same }`;
    expect(await scheduleOf(body)).toEqual(names.map(() => true));
  });

  it('may be changed, as may libraries and globals, until the round ends', async () => {
    const more = {
      'memo.lua': 'local M = { seen = {} } function M.add(x) M.seen[#M.seen + 1] = x M.count = #M.seen end return M',
    };
    const head = `local memo = require 'memo'
      function string.shout(s) return s:upper() .. '!' end
      function table.last(t) return t[#t] end
      _G.print = function() memo.add 'printed' end`;
    const body = `memo.add 'x' print() return { schedule = { memo.count, ('ho'):shout(), table.last(memo.seen) } }`;
    expect(await scheduleOf(body, more, head)).toEqual([2, 'HO!', 'printed']);
  });

  it('may be classes, even in strict mode', async () => {
    const more = {
      'point.lua': `local P = {} P.__index = P function P.new(x) return setmetatable({ x = x }, P) end
        function P:twice() return self.x * 2 end P.origin = P.new(0) return P`,
    };
    const body = `return { scheduler = function() local P = require 'point'
      return { schedule = { P.new(4):twice(), P.origin:twice() } } end }`;
    for (const strict of [false, true])
      expect(await run(body, more, strict)).toMatchObject({ ok: true, text: '[8,0]' });
  });

  it('may register themselves in package.loaded', async () => {
    expect(
      await scheduleOf("return { schedule = { require('m').x } }", { 'm.lua': 'package.loaded[...] = { x = 5 }' }),
    ).toEqual([5]);
  });
});

describe('code for Lua 5.3', () => {
  it('has the functions that 5.4 left out, and compares by __lt alone', async () => {
    const body = `local mt = { __lt = function(a, b) return a.v < b.v end }
      local one, two = setmetatable({ v = 1 }, mt), setmetatable({ v = 2 }, mt)
      local m, e = math.frexp(10)
      return { schedule = { math.pow(2, 3), math.log10(1000), math.ldexp(0.5, 4), m, e, one <= two, two <= one,
        collectgarbage() == 0, collectgarbage('collect') == 0 } }`;
    expect(await scheduleOf(body)).toEqual([8, expect.closeTo(3), 8, 0.625, 4, true, false, true, true]);
  });

  it('can read source locations, but cannot reach host functions', async () => {
    const body = `local here = debug.getinfo(1, 'Slf')
      return { schedule = { here.short_src, here.currentline, here.func == nil, debug.getinfo(99) == nil } }`;
    expect(await scheduleOf(body)).toEqual(['scheduler/v1/main.lua', 3, true, true]);
  });
});

describe('a log returned with nil', () => {
  it('is kept: it says why there is no schedule', async () => {
    const wrapped = `return { scheduler = function(input)
      local ok, result = xpcall(function() return input.runtime.none.x end, debug.traceback)
      if ok then return result, 'fine' end
      return nil, 'role shop: ' .. result
    end }`;
    expect(await run(wrapped)).toMatchObject({
      ok: false,
      kind: 'output',
      message: expect.stringContaining('scheduler returned nil'),
      log: expect.stringMatching(/^role shop: scheduler\/v1\/main\.lua:2: attempt to index a nil value/),
    });
  });
});

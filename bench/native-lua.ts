import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { appsLibrary } from '../src/apps/policy/library.ts';
import type { JsonObject } from '../src/base/json.ts';
import { luaTable } from './lua-table.ts';
import { need } from './programs.ts';
import mainLua from './scheduler.lua';

export const nativeName = 'lua5.4, scheduler(input) alone';

/**
 * Median processor time in ms of `scheduler(input)` in bench/scheduler.lua with lua5.4, without a sandbox and with the
 * tables in memory: over all inputs, or over a number of rounds.
 */
export async function nativeLua(
  inputs: AsyncIterable<JsonObject> | Iterable<JsonObject>,
  rounds?: number,
): Promise<number> {
  const lua = need('lua5.4');
  const folder = mkdtempSync(join(tmpdir(), 'bench-lua-'));
  try {
    let count = 0;
    for await (const input of inputs) writeFileSync(join(folder, `input${++count}.lua`), `return ${luaTable(input)}`);
    writeFileSync(join(folder, 'main.lua'), mainLua);
    writeFileSync(join(folder, 'library.lua'), `return ${luaTable(appsLibrary.files)}`);
    writeFileSync(
      join(folder, 'bench.lua'),
      `local function plain(t) return t or {} end
      package.loaded.json = { array = plain, object = plain, null = {} }
      package.loaded.func = {}
      package.loaded['stellwerk/json'], package.loaded['stellwerk/func'] = package.loaded.json, package.loaded.func
      log = { info = print, warn = print, debug = print }
      for path, text in pairs(dofile 'library.lua') do
        package.preload[path:gsub('%.lua$', '')] = load(text, '@' .. path)
      end
      local main, times = dofile 'main.lua', {}
      for i = 1, ${rounds ?? count} do
        local input = dofile('input' .. (i - 1) % ${count} + 1 .. '.lua')
        collectgarbage()
        local from = os.clock()
        main.scheduler(input)
        times[i] = (os.clock() - from) * 1000
      end
      table.sort(times)
      print(times[#times // 2 + 1])`,
    );
    const out = execFileSync(lua, ['bench.lua'], { cwd: folder, encoding: 'utf8' });
    return Number(out.trim().split('\n').at(-1));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

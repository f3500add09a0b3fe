import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { result } from '../../verwalter/in-sandbox.ts';

/** Returns one line for each combination of flags, width, precision and conversion, with the results for some values. */
const allCombinations = `
  local flag_sets = { '' }
  for flag in ('-+ #0'):gmatch '.' do
    for index = 1, #flag_sets do flag_sets[#flag_sets + 1] = flag_sets[index] .. flag end
  end
  for _, flags in ipairs { '0-', '0# +-', '00', '++', '#0#' } do flag_sets[#flag_sets + 1] = flags end
  local values = {
    { 'c', 65 },
    { 'diuoxX', 0, 42, -42, 3.0, 1.5 },
    { 'aAeEfgG', 0, 1.25, -1234.5678, 1e-7, 1 / 0 },
    { 'sq', '', 'a "text"', 42, 1.5, true, ('long'):rep(30) },
    { 'Fnz%', 1 },
  }
  local lines = {}
  for _, row in ipairs(values) do
    for conversion in row[1]:gmatch '.' do
      for _, flags in ipairs(flag_sets) do
        for _, size in ipairs { '', '1', '10', '.', '.0', '.3', '10.03', '100', '.100' } do
          local pattern = '<%' .. flags .. size .. conversion .. '>'
          local line = { pattern }
          for index = 2, #row do
            local ok, text = pcall(string.format, pattern, row[index])
            line[index] = ok and text or 'error'
          end
          lines[#lines + 1] = table.concat(line, ' ')
        end
      end
    end
  end
  return lines`;

async function inSandbox<T>(body: string): Promise<T> {
  return (await result<{ value: T }>(`return { schedule = { value = (function() ${body} end)() } }`)).value;
}

describe('string.format', () => {
  it('ignores the flags that have no meaning for a conversion', async () => {
    expect(
      await inSandbox(`return ('%0s|%05s|%-+3s|%#d|%+x|% u|%03.1c|%5q'):format('a', 'b', 'c', 1, 255, 2, 65, 'q')`),
    ).toBe('a|    b|c  |1|ff|2|  A|"q"');
  });

  it('keeps the text after a literal percent sign', async () => {
    expect(await inSandbox(`return ('%%0s %%%0s 100%%'):format('a')`)).toBe('%0s %a 100%');
  });

  const noLua = missingPrograms('lua5.3');
  it.skipIf(skipped(noLua === null, 'the comparison of string.format with Lua 5.3', noLua ?? ''))(
    'gives the results of Lua 5.3 for all flags and conversions',
    async () => {
      const program = `print(table.concat((function() ${allCombinations} end)(), '\\n'))`;
      const output = execFileSync('lua5.3', ['-e', program], { encoding: 'utf8', maxBuffer: 2 ** 24 });
      const expected = output.trimEnd().split('\n');
      const actual = await inSandbox<string[]>(allCombinations);
      expect(actual.length).toBe(expected.length);
      const differences = expected.flatMap((line, index) => (line === actual[index] ? [] : [[line, actual[index]]]));
      expect(differences.slice(0, 10), `${differences.length} of ${expected.length} patterns differ`).toEqual([]);
    },
  );
});

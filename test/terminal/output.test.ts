import { describe, expect, it } from 'vitest';
import { progressLine } from '../../src/terminal/progress-line.ts';
import { aligned } from '../../src/terminal/table.ts';

describe('a table', () => {
  it('aligns columns to the left or right, and leaves no spaces at the end of a line', () => {
    const rows = [
      ['NAME', 'N', 'NOTE'],
      ['db', '120', ''],
    ];
    expect(aligned(rows, { isRight: (column) => column === 1 })).toEqual(['NAME    N  NOTE', 'db    120']);
  });

  it('does not widen a column for the last cell of a shorter row', () => {
    expect(aligned([['a', 'b', 'c'], ['a long heading']], { gap: ' ' })).toEqual(['a b c', 'a long heading']);
  });
});

describe('a progress line', () => {
  function written(isTTY: boolean, isWanted: boolean): readonly string[] {
    const texts: string[] = [];
    const line = progressLine({ isTTY, columns: 8, write: (text) => texts.push(text) }, isWanted);
    line.clear();
    line.show('a\nb 456789');
    line.clear();
    return texts;
  }

  it('fits into one line of the terminal, and is erased only if it was shown', () => {
    expect(written(true, true)).toEqual(['\r\x1b[Ka b 456', '\r\x1b[K']);
  });

  it('writes nothing to a pipe, or if it is not wanted', () => {
    expect([written(false, true), written(true, false)]).toEqual([[], []]);
  });
});

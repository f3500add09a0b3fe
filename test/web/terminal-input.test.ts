import { expect, it } from 'vitest';
import { inPieces } from '../../web/src/terminal/input.ts';

it('no piece of the input exceeds a line of the terminal, or ends the input', () => {
  const text = `${'a'.repeat(999)}\n${'😀'.repeat(3_000)}\n`;
  const pieces = inPieces(text);
  expect(pieces.join('').replaceAll('\x04', '')).toBe(text);
  expect(pieces.join('')).not.toContain('\n\x04');
  expect(Math.max(...pieces.map((each) => Buffer.byteLength(each)))).toBeLessThan(4_096);
});

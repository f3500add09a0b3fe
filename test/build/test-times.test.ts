import { expect, test } from 'vitest';
import { timesSummary } from '../../scripts/test-times.mjs';

const line = (project: string, file: string, start: number, end: number, failed = false): string =>
  `${JSON.stringify({ project, file, startMs: start * 1000, endMs: end * 1000, cpuMs: 1500, failed })}\n`;

test('npm test ends with the slowest files, the time of each project and the failed files', () => {
  const text = line('unit', 'a', 0, 2) + line('unit', 'b', 1, 4.5, true) + line('system', 'c', 5, 8);
  expect(timesSummary(text)).toBe(`
Slowest files:
     3.5 s     1.5 s CPU  b
     3.0 s     1.5 s CPU  c
     2.0 s     1.5 s CPU  a

Projects, from the start of the first file to the end of the last:
     4.5 s     3.0 s CPU  unit (2 files, 5.5 s in sum)
     3.0 s     1.5 s CPU  system (1 file)

Failed files:
  b
`);
});

test('it names at most 20 files, and prints nothing if no file ran', () => {
  const text = Array.from({ length: 30 }, (_, index) => line('unit', `file${index}`, 0, index)).join('');
  expect(timesSummary(text).match(/file\d+/g)).toEqual(Array.from({ length: 20 }, (_, index) => `file${29 - index}`));
  expect(timesSummary('')).toBe('');
});

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { comparison, newRun, readRun, storeRun } from '../results.ts';
import { type BenchRow, benchRow, lineOf } from '../row.ts';

const folder = mkdtempSync(join(tmpdir(), 'bench-results-'));
afterAll(() => rmSync(folder, { recursive: true }));
const run = newRun(folder, new Date('2030-01-02T03:04:05Z'));

function row(figure: string, value: number, bench = 'scan'): BenchRow {
  return benchRow({ bench, figure, value, unit: 'ms', peer: 'C', peerValue: 100 });
}

describe('results of benchmarks', () => {
  it('are stored by date and commit, and read again', () => {
    const stored = { ...run, commit: 'abc1234', rows: [row('a scan', 1)] };
    const file = storeRun(join(folder, 'results'), stored);
    expect(file).toBe(join(folder, 'results', '2030-01-02T030405-abc1234.json'));
    expect(readRun(file)).toEqual(stored);
  });

  it.each(['', 'null', '[]', '{"rows":[null]}'])('are not read from a file with %j', (text) => {
    writeFileSync(join(folder, 'other'), text);
    expect(() => readRun(join(folder, 'other'))).toThrow(/other: .*expected a file from bench\/results/);
  });

  it('are compared although the counts in their names differ', () => {
    const before = [row('1010 series', 200), row('9020 series', 400), row('gone', 100), row('other', 1, 'cli')];
    const after = [row('998 series', 100), { ...row('9033 series', 500), busy: true }, row('new', 100)];
    expect(comparison({ ...run, rows: before }, { ...run, rows: after }).slice(2)).toEqual([
      'scan: 998 series: 200 ms → 100 ms  | -50 %  | C: 2.00 × → 1.00 ×',
      'scan: 9033 series: 400 ms → 500 ms (busy machine)  | +25 %  | C: 4.00 × → 5.00 ×',
      'scan: gone: 100 ms → not measured',
      'scan: new: not measured → 100 ms',
    ]);
  });

  it('are marked if the machine was busy', () => {
    expect(lineOf({ ...row('a scan', 100), busy: true })).toMatch(/\| busy machine$/);
  });

  it('meet a lower limit only from that ratio on', () => {
    const own = { bench: 'http', figure: '/', unit: '/s', peer: 'C', peerValue: 10 };
    expect([49, 50].map((value) => benchRow({ ...own, value }, { minRatio: 5 }).met)).toEqual([false, true]);
  });
});

// The output of the verb `counts`.
import { counted } from '../../base/quantities.ts';
import type { Engine } from './engine.ts';

/** The number of rows by table. */
export function countsIn(output: string): ReadonlyMap<string, number> {
  return new Map([...output.matchAll(/^(.*)\t(\d+)$/gm)].map(([, table = '', rows]) => [table, Number(rows)]));
}

/** A line for each table that differs. */
export function countDifferences(
  before: ReadonlyMap<string, number>,
  after: ReadonlyMap<string, number>,
): readonly string[] {
  const rows = (count: number | undefined): string => (count === undefined ? 'no such table' : counted(count, 'row'));
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((table) => before.get(table) !== after.get(table))
    .map((table) => `${table}: ${rows(before.get(table))} before, ${rows(after.get(table))} in the copy`);
}

export function countsText({ family }: Engine, counts: ReadonlyMap<string, number>): string {
  const rows = [...counts.values()].reduce((sum, count) => sum + count, 0);
  return family === 'redis'
    ? `${counted(rows, 'key')} without expiry`
    : `${counted(counts.size, 'table')} with ${counted(rows, 'row')}`;
}

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { messageOf } from './programs.ts';
import { type BenchRow, numberText } from './row.ts';

/** A file in bench/results. */
export interface Run {
  readonly date: string;
  /** Ends with `-dirty` if files were changed; null outside a git checkout. */
  readonly commit: string | null;
  readonly cpu: string;
  readonly cores: number;
  readonly node: string;
  readonly rows: readonly BenchRow[];
}

export function newRun(checkout: string, now: Date): Run {
  const git = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'], { cwd: checkout, encoding: 'utf8' });
  return {
    date: now.toISOString(),
    commit: git.status === 0 ? git.stdout.trim() : null,
    cpu: cpus()[0]?.model ?? process.arch,
    cores: cpus().length,
    node: process.version,
    rows: [],
  };
}

/** Returns the path of the file. */
export function storeRun(folder: string, run: Run): string {
  mkdirSync(folder, { recursive: true });
  const file = join(folder, `${run.date.slice(0, 19).replaceAll(':', '')}-${run.commit ?? 'unknown'}.json`);
  writeFileSync(file, `${JSON.stringify(run, null, 2)}\n`);
  return file;
}

export function readRun(file: string): Run {
  try {
    const run = JSON.parse(readFileSync(file, 'utf8')) as Run | null;
    if (Array.isArray(run?.rows) && run.rows.every((row) => typeof row?.figure === 'string')) return run;
    throw new Error('it has no list of rows');
  } catch (error) {
    throw new Error(`cannot read ${file}: ${messageOf(error)}; expected a file from bench/results`);
  }
}

/** Covers the benchmarks of the later run. */
export function comparison(before: Run, after: Run): readonly string[] {
  const earlier = byKey(before.rows.filter(({ bench }) => after.rows.some((row) => row.bench === bench)));
  const later = byKey(after.rows);
  return [
    `before: ${titleOf(before)}`,
    `after:  ${titleOf(after)}`,
    ...[...new Map([...earlier, ...later])].map(
      ([key, { bench, figure }]) => `${bench}: ${figure}: ${changeOf(earlier.get(key), later.get(key))}`,
    ),
  ];
}

function titleOf({ date, commit, cores, cpu, node }: Run): string {
  return `${date}, commit ${commit ?? 'unknown'}, ${cores} × ${cpu}, Node.js ${node}`;
}

/** Names contain counts that vary between runs, so rows are matched by their words and their order. */
function byKey(rows: readonly BenchRow[]): ReadonlyMap<string, BenchRow> {
  const keyed = new Map<string, BenchRow>();
  for (const row of rows) {
    let key = `${row.bench} ${row.figure} ${row.unit} ${row.peer}`.replace(/\d+(\.\d+)?/g, '#');
    while (keyed.has(key)) key += '+';
    keyed.set(key, row);
  }
  return keyed;
}

function changeOf(before: BenchRow | undefined, after: BenchRow | undefined): string {
  const parts = [`${valueText(before)} → ${valueText(after)}`];
  if (before?.value && typeof after?.value === 'number') {
    const percent = Math.round(((after.value - before.value) / Math.abs(before.value)) * 100);
    parts.push(`${percent > 0 ? '+' : ''}${percent} %`);
  }
  if (before?.ratio && after?.ratio)
    parts.push(`${after.peer}: ${before.ratio.toFixed(2)} × → ${after.ratio.toFixed(2)} ×`);
  return parts.join('  | ');
}

function valueText(row: BenchRow | undefined): string {
  if (typeof row?.value !== 'number') return 'not measured';
  return `${numberText(row.value)} ${row.unit}${row.busy ? ' (busy machine)' : ''}`;
}

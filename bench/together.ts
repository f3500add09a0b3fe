import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createScanner } from '../src/native/scanner.ts';
import { type BenchRow, benchRow, median } from './row.ts';

const processes = 5_000;
const exporters = 10;
const countersEach = 10_000;
const settleMs = 2_000;
const scans = 15;

/**
 * A scan of many processes and many exported metrics must not cost more than two separate scans. With the usual limit
 * of descriptors, not all files can stay open, so an interaction between the two could make the cost grow.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  try {
    const idle = await scanMs(folder, 0, 0);
    const crowd = await scanMs(folder, processes, 0);
    const metrics = await scanMs(folder, 0, exporters);
    const both = await scanMs(folder, processes, exporters);
    const limit = /^Max open files +\d+ +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1];
    const what = `${processes} processes and ${exporters * countersEach} metrics, ${limit} descriptors`;
    return [
      benchRow(
        {
          bench: 'together',
          figure: `CPU of a scan of ${what}`,
          value: both,
          unit: 'ms',
          peer: 'each alone, added',
          peerValue: crowd + metrics - idle,
        },
        { maxRatio: 1.2 },
      ),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function scanMs(folder: string, sleeping: number, exporting: number): Promise<number> {
  const children: ChildProcess[] = [];
  const start = (env: Readonly<Record<string, string>>): void => {
    children.push(spawn('/bin/sleep', ['1000'], { env, stdio: 'ignore' }));
  };
  try {
    // Files are opened in order of pid. The exporting processes come last, as on a host that has been running for long.
    for (let index = 0; index < sleeping; index++) start({});
    for (let index = 0; index < exporting; index++) start({ CANTAL_PATH: writeValues(join(folder, `app${index}`)) });
    await sleep(settleMs);
    const scanner = createScanner({ maxSeries: 1_000_000 });
    for (let scan = 0; scan < 10; scan++) scanner.scanOnce();
    return median(
      Array.from({ length: scans }, () => {
        const before = process.cpuUsage();
        scanner.scanOnce();
        const { user, system } = process.cpuUsage(before);
        return (user + system) / 1000;
      }),
    );
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await sleep(settleMs);
    // Frees the scanner, which closes its files.
    globalThis.gc?.();
    await sleep(settleMs);
  }
}

function writeValues(path: string): string {
  const group = path.slice(-4);
  const lines = Array.from(
    { length: countersEach },
    (_, index) => `counter 8: {"metric":"m${index}","of":"${group}"}\n`,
  );
  writeFileSync(`${path}.values`, Buffer.alloc(8 * countersEach));
  writeFileSync(`${path}.meta`, lines.join(''));
  return path;
}

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bundleTools } from '../../scripts/bundle.mjs';
import { packageRoot } from '../../src/native/load.ts';
import { measureIsolated } from '../isolated.ts';
import { itself, Peers } from '../peers.ts';
import { type BenchRow, benchRow, lineOf } from '../row.ts';

let folder: string;
beforeAll(async () => {
  // Inside the checkout, where the program finds its addons.
  folder = mkdtempSync(join(packageRoot(), 'build', 'bench-test-'));
  await bundleTools(folder);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const bench = (...words: readonly string[]) =>
  spawnSync(process.execPath, [join(folder, 'bench.js'), ...words], { encoding: 'utf8', env: { PATH: folder } });

describe('npm run bench', () => {
  it('names a missing program with its package, runs the other benchmarks and exits with 1', () => {
    const { status, stdout } = bench('http', 'vagga-layers', 'query');
    expect(stdout.trim().split('\n')).toEqual([
      'http: the benchmark: NOT measured: wrk is not installed (Debian package wrk)',
      'query: the benchmark: NOT measured: curl is not installed (Debian package curl)',
      'vagga-layers: the benchmark: NOT measured: busybox is not installed (Debian package busybox-static)',
    ]);
    expect(status).toBe(1);
  });

  it('says the same as JSON', () => {
    const { status, stdout } = bench('http', '--json');
    expect(JSON.parse(stdout)).toEqual([
      expect.objectContaining({ bench: 'http', value: null, failure: 'wrk is not installed (Debian package wrk)' }),
    ]);
    expect(status).toBe(1);
  });
});

describe('a benchmark in its own process', () => {
  const measured = (program: string): Promise<readonly BenchRow[]> => {
    const script = join(folder, 'script.cjs');
    writeFileSync(script, program);
    return measureIsolated(script, 'crashing', []);
  };

  it('fails alone if it crashes, and leaves no program behind', async () => {
    const pidFile = join(folder, 'pid');
    const rows = await measured(
      `const { pid } = require('node:child_process').spawn('/bin/sleep', ['1000'], { stdio: 'ignore' });
       require('node:fs').writeFileSync(${JSON.stringify(pidFile)}, String(pid)); process.kill(process.pid, 'SIGKILL');`,
    );
    expect(rows.map(lineOf)).toEqual(['crashing: the benchmark: NOT measured: its process ended with SIGKILL']);
    const status = `/proc/${readFileSync(pidFile, 'utf8')}/status`;
    // Until its new parent has reaped it, it is a zombie.
    await expect
      .poll(() => !existsSync(status) || /^State:\s+Z/m.test(readFileSync(status, 'utf8')), { timeout: 10_000 })
      .toBe(true);
  });

  it('sends its rows', async () => {
    const row = benchRow({ bench: 'b', figure: 'f', value: 1, unit: 'ms' });
    expect(await measured(`process.send({ rows: [${JSON.stringify(row)}] }, () => process.exit(0))`)).toEqual([row]);
  });
});

describe('a peer that fails in the middle', () => {
  const own = { bench: 'b', figure: 'f', value: 10, unit: 'ms' };

  it('is left out from then on, and affects neither the figure nor the other peers', async () => {
    const peers = new Peers();
    let rounds = 0;
    for (let round = 1; round <= 4; round++) {
      await peers.measure('steady', () => 20);
      await peers.measure('ending', () => {
        rounds = round;
        if (round === 2) throw new Error('ended with SIGKILL');
        return 5;
      });
    }
    expect(rounds).toBe(2);
    const rows = ['steady', 'ending'].map((name) => peers.row(own, name, itself, { maxRatio: 1 }));
    expect(rows.map(lineOf)).toEqual([
      'b: f: 10.0 ms  | steady: 20.0 ms  | 0.50 ×  | aim ≤ 1 × peer: met',
      'b: f: 10.0 ms  | ending: NOT measured: ended with SIGKILL',
    ]);
  });

  it('does not hide that the figure misses its absolute limit', () => {
    const { met } = benchRow({ ...own, peer: 'p', failure: 'it ended' }, { maxRatio: 1, maxValue: 9 });
    expect(met).toBe(false);
  });
});

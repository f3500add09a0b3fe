import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Cantal, startCantal } from '../../src/cantal/shell.ts';
import { createScanner } from '../../src/native/scanner.ts';

/** The real scanner on this machine, with an interval that is short enough for a test. */
const intervalMs = 200;
/** The scanner also reads the programs of tests that run at the same time. */
const metric = `requests-${process.pid}`;
let folder: string;
let cantal: Cantal;
let app: ReturnType<typeof spawn>;
const cleanups: (() => unknown)[] = [];

function writeValues(requests: number): void {
  const bytes = Buffer.alloc(24);
  bytes.writeBigUInt64LE(BigInt(requests), 0);
  bytes.writeBigUInt64LE(BigInt(Date.now()), 8);
  bytes.write('busy', 16);
  writeFileSync(join(folder, 'next'), bytes);
  renameSync(join(folder, 'next'), join(folder, 'app.values'));
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'cantal-'));
  cleanups.push(() => rmSync(folder, { recursive: true }));
  writeValues(1000);
  writeFileSync(
    join(folder, 'app.meta'),
    `counter 8: {"metric":"${metric}","group":"web","node":"n1"}\nstate 16: {"state":"${metric}"}`,
  );
  // A busy program, so that its processor time is measurable.
  app = spawn('/bin/sh', ['-c', 'while :; do :; done'], { env: { CANTAL_PATH: join(folder, 'app') }, stdio: 'ignore' });
  cleanups.push(() => app.kill('SIGKILL'));
  await once(app, 'spawn');
  cantal = startCantal({ scanner: createScanner({ intervalMs }), intervalMs, version: 'test' });
  cleanups.push(() => cantal.stop());
});
// Runs each step even if another fails, in reverse order, so that the busy loop always ends.
afterAll(async () => {
  for (const clean of cleanups.reverse()) await clean();
});

const scans = (n: number) =>
  new Promise<void>((resolve) => {
    const leave = cantal.onScan(() => {
      n -= 1;
      if (n > 0) return;
      leave();
      resolve();
    });
  });

test('a program’s counter is found, and its rate is summed by host', async () => {
  await scans(2);
  for (let step = 1; step <= 4; step++) {
    writeValues(1000 + 50 * step);
    await scans(1);
  }
  // On a busy machine, the news of a scan can be older than the last value.
  const last = () =>
    cantal.query({ last: { series: { source: 'Fine', condition: ['Eq', 'metric', metric] }, extract: ['Tip'] } });
  while (!/\b1200\b/.test(JSON.stringify(last()))) await scans(1);
  const answer = cantal.query({
    rate: {
      series: { source: 'Fine', condition: ['And', ['Eq', 'metric', metric], ['Eq', 'group', 'web']] },
      extract: ['HistoryByNum', 1_000],
      functions: [['NonNegativeDerivative'], ['SumBy', 'node', 'Ignore']],
    },
    state: { series: { source: 'Tip', condition: ['Eq', 'state', metric] } },
  });
  if (answer.kind === 'refused') throw new Error(answer.reason);
  const { rate, state } = answer.values;
  if (rate?.[0] !== 'SingleSeries') throw new Error(JSON.stringify(rate));
  expect(rate[1]).toEqual({ node: 'n1' });
  const points = rate[2][1].map(Number).filter((point) => point > 0);
  expect(points.length).toBeGreaterThan(0);
  // The counter grows by 200 in total. Each point is a rate over about 200 ms.
  const grown = rate[2][1].reduce<number>((sum, point, index) => {
    const ms = index + 1 < rate[3].length ? (rate[3][index] ?? 0) - (rate[3][index + 1] ?? 0) : intervalMs;
    return sum + (Number(point ?? 0) * ms) / 1000;
  }, 0);
  expect(grown).toBeGreaterThan(100);
  expect(grown).toBeLessThan(260);
  expect(state?.[0]).toBe('SingleTip');
  expect(state?.[2]).toEqual(['State', [expect.any(Number), 'busy']]);
});

test('the machine and a process without its own cgroup have their usage', async () => {
  await scans(4);
  const machine = cantal.machineUsage();
  expect(machine.memoryTotalBytes).toBe(totalmem());
  expect(machine.memoryUsedBytes).toBeGreaterThan(10_000_000);
  expect(machine.cpuShare).toBeGreaterThan(0);
  expect(machine.cpuShare).toBeLessThanOrEqual(1);
  const usage = () => cantal.usageOfContainers([{ name: 'a/b.0', pid: app.pid ?? null, cgroup: null }])[0];
  // On a busy machine, the program does not get the processor in every interval.
  await expect.poll(() => usage()?.cpuShare, { timeout: 30_000 }).toBeGreaterThan(0.05);
  expect(usage()?.memoryBytes).toBeGreaterThan(100_000);
  expect(usage()?.cpuShare).toBeLessThan(1.5);
});

test('it is healthy, knows its processes, and answers all routes', async () => {
  await scans(1);
  expect(cantal.healthy()).toBe(true);
  expect(cantal.processes().find(({ pid }) => pid === process.pid)?.name).toBeTruthy();
  const own = cantal.metrics((name) => name === 'uptime');
  expect(own).toMatchObject([{ labels: { metric: 'uptime' }, value: ['Float', expect.any(Number)] }]);
  expect(Math.abs((own[0]?.timestamp ?? 0) - Date.now())).toBeLessThan(5000);
  expect(cantal.status().health.scans).toBeGreaterThan(3);
});

test('`cantal once --json` prints a scan', async () => {
  const code = `import('${join(process.cwd(), 'src/cantal/commands.ts')}').then(({ cantalCommand }) => cantalCommand().parseAsync(['once', '--json'], { from: 'user' }))`;
  const { build } = await import('esbuild');
  await build({
    stdin: { contents: code, resolveDir: process.cwd() },
    bundle: true,
    platform: 'node',
    format: 'esm',
    // Next to package.json, because the program searches for its addon from there.
    outfile: join(process.cwd(), 'build', 'once-test.mjs'),
    banner: { js: "import { createRequire as c } from 'node:module'; const require = c(import.meta.url);" },
    logLevel: 'silent',
  });
  const built = join(process.cwd(), 'build', 'once-test.mjs');
  try {
    const { stdout } = await promisify(execFile)(process.execPath, [built], { maxBuffer: 64 * 1024 * 1024 });
    const scan = JSON.parse(stdout);
    expect(scan.processes.length).toBeGreaterThan(5);
    expect(scan.metrics).toContainEqual([{ metric: 'load_avg_1min' }, ['Float', expect.any(Number)]]);
  } finally {
    rmSync(built, { force: true });
  }
});

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { packageRoot } from '../src/native/load.ts';
import { createScanner, type Scanner } from '../src/native/scanner.ts';
import { Peers } from './peers.ts';
import { must } from './programs.ts';
import { type BenchRow, benchRow, median } from './row.ts';
import { makeCgroups } from './scan-cgroups.ts';
import { measurePeers, type PeerCost, plainNode } from './scan-peers.ts';

/**
 * 10 000 metrics of three kinds: cgroups; a few programs that export many; and many processes without exports that have
 * eight metrics each.
 */
const exporters = { programs: 20, countersEach: 500 };
const plainProcesses = 1250;
const cgroups = 500;
/** Numbers of exported metrics between which the cost of an additional one is computed. */
const steps = [1_000, 10_000, 100_000] as const;
const rounds = 20;
const scansPerRound = 5;
/** Time until the last child has executed its program. */
const settleMs = 500;

/**
 * Scans this host with 10 000 additional metrics. Compares the scanner with a plain C program that reads the same open
 * files with pread, with plain Node.js that reads and parses them, and, per metric, with Debian's node_exporter and
 * netdata.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  try {
    const pread = join(folder, 'pread');
    const source = join(packageRoot(), 'bench/yardsticks/scan/pread.c');
    must(spawnSync('cc', ['-O2', '-o', pread, source], { encoding: 'utf8' }), 'cc pread.c');
    const { programs, countersEach } = exporters;
    const export_ = (index: number) => writeValues(join(folder, `app${index}`));
    return [
      ...(await withCgroups(pread, folder)),
      ...(await withPrograms(programs, export_, () =>
        compare(
          pread,
          `${programs * countersEach} counters of ${programs} programs`,
          'bench.',
          programs * countersEach,
        ),
      )),
      ...(await withPrograms(
        plainProcesses,
        () => ({}),
        () =>
          compare(pread, `${plainProcesses * 8} numbers of ${plainProcesses} processes`, 'num_threads', plainProcesses),
      )),
      ...(await slope(export_)),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function withCgroups(pread: string, folder: string): Promise<readonly BenchRow[]> {
  const crowd = makeCgroups(cgroups);
  try {
    const own = compare(pread, `${cgroups} cgroups`, 'cgroup.', 10_000);
    const cpu = cpuPerMetric();
    const peers = new Peers<PeerCost>();
    await measurePeers(folder, peers);
    const rows = ['node_exporter', 'netdata'].map((peer) => {
      const [cost] = peers.values(peer);
      const metrics = `${cpu.metrics} metrics${cost === undefined ? '' : `; ${peer} has ${cost.metrics}`}`;
      const row = { bench: 'scan', figure: `CPU per metric and scan (${metrics})`, value: cpu.us, unit: 'µs' };
      return peers.row(row, peer, ({ cpuUsPerMetric }) => cpuUsPerMetric, { maxRatio: 1 });
    });
    return [...own, ...rows];
  } finally {
    crowd.remove();
  }
}

/** Processor time of this process for the scans that it runs itself. */
function cpuPerMetric(): { readonly us: number; readonly metrics: number } {
  const scanner = createScanner();
  for (let scan = 0; scan < 20; scan++) scanner.scanOnce();
  const scans = 60;
  const before = process.cpuUsage();
  for (let scan = 0; scan < scans; scan++) scanner.scanOnce();
  const { user, system } = process.cpuUsage(before);
  const metrics = scanner.health().series;
  return { us: (user + system) / scans / metrics, metrics };
}

/** An additional exported metric must cost the same with 100 000 metrics as with 10 000. */
async function slope(export_: (index: number) => Readonly<Record<string, string>>): Promise<readonly BenchRow[]> {
  const times: number[] = [];
  for (const step of steps) {
    await withPrograms(step / exporters.countersEach, export_, () => {
      const scanner = createScanner({ maxSeries: 1_000_000 });
      for (let scan = 0; scan < 40; scan++) scanner.scanOnce();
      // Uses the minimum of many scans, because other processes on the host add to the scan.
      times.push(Math.min(...Array.from({ length: 60 }, () => scanCpuUs(scanner))));
      return [];
    });
  }
  const [small, middle, large] = times as [number, number, number];
  if (!(small < middle && middle < large)) throw new Error('the host is too busy to see what one more metric costs');
  const perMetric = (more: number, less: number, added: number) => (1000 * (more - less)) / added;
  return [
    benchRow(
      {
        bench: 'scan',
        figure: 'CPU of one more exported metric, from 10 000 to 100 000',
        unit: 'ns',
        value: perMetric(large, middle, steps[2] - steps[1]),
        peer: 'from 1 000 to 10 000',
        peerValue: perMetric(middle, small, steps[1] - steps[0]),
      },
      { maxRatio: 1.3 },
    ),
  ];
}

function scanCpuUs(scanner: Scanner): number {
  const before = process.cpuUsage();
  scanner.scanOnce();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

async function withPrograms(
  count: number,
  environmentOf: (index: number) => Readonly<Record<string, string>>,
  work: () => readonly BenchRow[],
): Promise<readonly BenchRow[]> {
  const children: ChildProcess[] = [];
  try {
    // The scanner reads only the program's file, so the program itself may sleep.
    for (let index = 0; index < count; index++) {
      children.push(spawn('/bin/sleep', ['1000'], { env: environmentOf(index), stdio: 'ignore' }));
    }
    await sleep(settleMs);
    return work();
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await sleep(settleMs);
  }
}

function writeValues(path: string): Readonly<Record<string, string>> {
  const { countersEach } = exporters;
  const bytes = Buffer.alloc(8 * countersEach);
  for (let index = 0; index < countersEach; index++) bytes.writeBigUInt64LE(BigInt(index * 1000), index * 8);
  const lines = Array.from({ length: countersEach }, (_, index) => `counter 8: {"metric":"bench.${index}"}\n`);
  writeFileSync(`${path}.values`, bytes);
  writeFileSync(`${path}.meta`, lines.join(''));
  return { CANTAL_PATH: path };
}

function compare(pread: string, what: string, metric: string, min: number): readonly BenchRow[] {
  const before = openFiles();
  const scanner = createScanner();
  // The first scans open files and create series. After them, each scan does the same work.
  for (let scan = 0; scan < 20; scan++) scanner.scanOnce();
  const files = [...openFiles()].flatMap(([fd, file]) => (before.has(fd) ? [] : [file]));
  const seen = scanner.keysSince(0).filter(({ labels }) => labels.metric?.startsWith(metric)).length;
  if (seen < min) throw new Error(`${what}: only ${seen} of ${min} series named ${metric} were seen`);
  const own: number[] = [];
  const plain: number[] = [];
  const node: number[] = [];
  let read = 0;
  for (let round = 0; round < rounds; round++) {
    for (let scan = 0; scan < scansPerRound; scan++) own.push(scanCpuUs(scanner) / 1000);
    const result = spawnSync(pread, [String(scansPerRound)], { input: files.join('\n'), encoding: 'utf8' });
    if (result.status !== 0) throw new Error('pread: no file could be opened');
    const [micros, opened] = result.stdout.trim().split(' ').map(Number);
    plain.push((micros ?? 0) / 1000);
    read = opened ?? 0;
    node.push(plainNode(files));
  }
  // Processor time, which other programs on the host do not affect. Nothing here waits for a disk.
  const figure = `CPU of a scan of the host and ${what}, in ${read} open files`;
  const row = { bench: 'scan', figure, value: median(own), unit: 'ms' };
  return [
    benchRow({ ...row, peer: 'plain pread', peerValue: median(plain) }, { maxRatio: 1.3, maxValue: 40 }),
    benchRow({ ...row, peer: 'plain Node.js', peerValue: median(node) }, { maxRatio: 1 }),
  ];
}

/** The scanner keeps its files open, so /proc/self/fd lists them: descriptor → path. */
function openFiles(): ReadonlyMap<string, string> {
  const files = readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      const target = readlinkSync(`/proc/self/fd/${fd}`);
      return target.startsWith('/') && !target.endsWith('.meta') ? [[fd, target] as const] : [];
    } catch {
      return [];
    }
  });
  return new Map(files);
}

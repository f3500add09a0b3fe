import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ContainerSpec } from '../../src/native/container.ts';
import { packageRoot } from '../../src/native/load.ts';
import { itself, Peers } from '../peers.ts';
import { messageOf, must, need } from '../programs.ts';
import { type BenchRow, benchRow, failedRow, median } from '../row.ts';
import { imageMode } from './image-mode.ts';
import { manyContainers } from './many.ts';
import {
  bubblewrapOnce,
  emptyMs,
  knotProgram,
  makeBundle,
  type Runtime,
  runtimeOnce,
  spawnMs,
  specOf,
  startOne,
} from './starts.ts';
import { supervisorMemory } from './supervisors.ts';

// Each round runs all programs in turns, so that other load affects all of them equally.
const rounds = 20;
const startsPerRound = 5;
const atOnce = 100;

/**
 * The time from start to exit of a static `true`, through the addon, a plain C program and Debian's container runtimes.
 * Needs root.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  if (process.getuid?.() !== 0) throw new Error('needs root: the bare C program uses no user namespace');
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-bench-'));
  try {
    const bare = join(folder, 'bare');
    const source = join(packageRoot(), 'bench/yardsticks/container/bare.c');
    must(spawnSync('cc', ['-O2', '-o', bare, source], { encoding: 'utf8' }), 'cc bare.c');
    const root = makeRoot(join(folder, 'root'));
    return [
      ...(await part('start to exit, host network', () => compare(folder, bare, root, false))),
      ...(await part('start to exit, with network namespace', () => compare(folder, bare, root, true))),
      ...(await part('start to exit through knot', () => throughKnot(folder, root))),
      ...(await part('start to exit in the image mode', () => imageMode(root))),
      ...(await part('parts of a start', () => parts(bare, root))),
      ...(await part(`${atOnce} at once`, () => burst(bare, root))),
      ...(await part('private memory per container', () => memory(folder, root))),
      ...(await part('many containers of one tree', () => manyContainers(root))),
    ];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A part that fails does not affect the others. */
async function part(figure: string, measured: () => Promise<readonly BenchRow[]>): Promise<readonly BenchRow[]> {
  try {
    return await measured();
  } catch (error) {
    return [failedRow('container', figure, messageOf(error))];
  }
}

async function compare(folder: string, bare: string, root: string, net: boolean): Promise<readonly BenchRow[]> {
  const runtime = (name: Runtime): (() => number) => {
    const dir = join(folder, `${name}-${net}`);
    let bundle: string | null = null;
    return () => {
      if (bundle === null) {
        mkdirSync(dir);
        bundle = makeBundle(name, dir, root, net);
      }
      return runtimeOnce(name, bundle, root);
    };
  };
  const others: Readonly<Record<string, () => number>> = {
    'bare C': () => bareMs(bare, root, net ? 'net' : 'nonet', startsPerRound),
    bwrap: () => bubblewrapOnce(root, net),
    runc: runtime('runc'),
    crun: runtime('crun'),
  };
  const own: number[] = [];
  const peers = new Peers();
  for (let round = 0; round < rounds; round++) {
    for (let start = 0; start < startsPerRound; start++) own.push(await startOne(specOf(root, net)));
    for (const [name, once] of Object.entries(others)) await peers.measure(name, once);
  }
  const figure = `start to exit, ${net ? 'with network namespace' : 'host network'}`;
  const row = { bench: 'container', figure, value: median(own), unit: 'ms' };
  return Object.keys(others).map((name) => peers.row(row, name, itself, { maxRatio: name === 'bare C' ? 1.3 : 1 }));
}

function bareMs(bare: string, root: string, net: 'net' | 'nonet', starts: number, ballastMiB = 0): number {
  const c = spawnSync(bare, [root, `${starts}`, net, ...(ballastMiB > 0 ? [`${ballastMiB}`] : [])], {
    encoding: 'utf8',
  });
  must(c, 'bare');
  return Number(c.stdout) / 1e3;
}

/**
 * Measures the tree's work for each container: it starts a knot, which sets up the container, waits for its end and
 * records the result.
 */
async function throughKnot(folder: string, root: string): Promise<readonly BenchRow[]> {
  const plan = makePlan(folder, root);
  const own: number[] = [];
  const peers = new Peers();
  for (let round = 0; round < rounds * startsPerRound; round++) {
    own.push(spawnMs(knotProgram, ['--plan', plan]) - emptyMs(root));
    await peers.measure('bwrap', () => bubblewrapOnce(root, false));
  }
  const row = { bench: 'container', figure: 'start to exit through knot', value: median(own), unit: 'ms' };
  return [peers.row(row, 'bwrap', itself, { maxRatio: 1 })];
}

function makePlan(folder: string, root: string): string {
  const state = join(folder, 'state');
  mkdirSync(state);
  const plan = join(state, 'plan');
  const words = [
    ...['name', 'bench/true.0', 'state-dir', state, 'root', root, 'cwd', '/', 'uid', '0', 'gid', '0'],
    ...['mount', 'pid', 'ipc', 'uts'].flatMap((name) => ['unshare', name]),
    ...['proc', '/proc', 'tmpfs', '/tmp', '0', '1777', 'seccomp', 'default', 'no-new-privileges'],
    ...[
      'normal-exit-code',
      '0',
      'log-file',
      join(state, 'log'),
      'output-file',
      join(state, 'out'),
      'argv',
      '/bin/true',
    ],
  ];
  writeFileSync(plan, words.join('\0'));
  return plan;
}

/**
 * Explains the difference from the plain program: omits each part of the set-up in turn, and measures the cost of a
 * fork from a process of Node's size.
 */
async function parts(bare: string, root: string): Promise<readonly BenchRow[]> {
  const whole = specOf(root, false);
  const without: Readonly<Record<string, ContainerSpec>> = {
    'the seccomp filter': { ...whole, seccomp: 'off' },
    '/proc with its masks': { ...whole, mounts: whole.mounts.filter(({ kind }) => kind !== 'proc') },
  };
  const ownMiB = Math.round(Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]) / 1024);
  const times = { whole: [] as number[], small: [] as number[], large: [] as number[] };
  const left = new Map<string, number[]>();
  for (let round = 0; round < rounds; round++) {
    for (let start = 0; start < startsPerRound; start++) {
      times.whole.push(await startOne(whole));
      for (const [name, spec] of Object.entries(without))
        left.set(name, [...(left.get(name) ?? []), await startOne(spec)]);
    }
    times.small.push(bareMs(bare, root, 'nonet', startsPerRound));
    times.large.push(bareMs(bare, root, 'nonet', startsPerRound, ownMiB));
  }
  const row = (figure: string, value: number): BenchRow => benchRow({ bench: 'container', figure, value, unit: 'ms' });
  return [
    ...[...left].map(([name, list]) => row(`of a start: ${name}`, median(times.whole) - median(list))),
    row(
      `of a start: the fork of a process with ${ownMiB} MiB of its own, as Node is`,
      median(times.large) - median(times.small),
    ),
  ];
}

/** Starts all of them before waiting for the first. */
async function burst(bare: string, root: string): Promise<readonly BenchRow[]> {
  const own: number[] = [];
  const plain: number[] = [];
  for (let round = 0; round < 5; round++) {
    const begin = process.hrtime.bigint();
    await Promise.all(Array.from({ length: atOnce }, () => startOne(specOf(root, false))));
    own.push(Number(process.hrtime.bigint() - begin) / 1e6);
    plain.push(bareMs(bare, root, 'nonet', atOnce) * atOnce);
  }
  const row = { bench: 'container', figure: `${atOnce} at once, until all have ended`, value: median(own), unit: 'ms' };
  return [benchRow({ ...row, peer: 'bare C, one after the other', peerValue: median(plain) })];
}

async function memory(folder: string, root: string): Promise<readonly BenchRow[]> {
  const peers = new Peers();
  const value = await supervisorMemory(folder, root, peers);
  const row = { bench: 'container', figure: 'private memory per container, knot and init', value, unit: 'KiB' };
  return [peers.row(row, 'tini', itself, { maxValue: 300 }), peers.row(row, 'conmon', itself, { maxRatio: 1 })];
}

function makeRoot(path: string): string {
  mkdirSync(path);
  chmodSync(path, 0o755);
  for (const name of ['bin', 'proc', 'tmp']) mkdirSync(join(path, name));
  copyFileSync(need('busybox'), join(path, 'bin', 'true'));
  symlinkSync('true', join(path, 'bin', 'sleep'));
  return path;
}

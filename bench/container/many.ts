import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { treeClient } from '../../src/lithos/tree/client.ts';
import { packageRoot } from '../../src/native/load.ts';
import { busyMs } from '../busy.ts';
import { cpuUsOf } from '../monitors.ts';
import { itself, Peers } from '../peers.ts';
import { must } from '../programs.ts';
import { type BenchRow, benchRow, median } from '../row.ts';
import { makeBundle, spawnMs } from './starts.ts';

const count = 300;
/** runc takes the same time for each container, so fewer are enough. */
const runcCount = 30;
const limitMs = 300_000;
const lithos = [join(packageRoot(), 'bin', 'stellwerk.js'), 'lithos'];

/** One tree starts many sleeping containers, each with cgroups, logs and a state dir. */
export async function manyContainers(root: string): Promise<readonly BenchRow[]> {
  // As /run is on a server, this is a tmpfs.
  const dir = mkdtempSync('/dev/shm/stellwerk-bench-');
  try {
    const { eachMs, treeMs, machineMs, psMs } = await withTree(dir, root);
    const peers = new Peers();
    await peers.measure('runc', () => runcEachMs(dir, root));
    const row = { bench: 'container', unit: 'ms' };
    return [
      peers.row({ ...row, figure: `${count} by one tree, each`, value: eachMs }, 'runc', itself, { maxValue: 3 }),
      benchRow({ ...row, figure: 'of each: CPU of the tree', value: treeMs }),
      benchRow({ ...row, figure: 'of each: CPU of the whole machine', value: machineMs }),
      benchRow({ ...row, figure: `lithos ps with ${count} containers`, value: psMs }, { maxValue: 300 }),
    ];
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

async function withTree(
  dir: string,
  root: string,
): Promise<Record<'eachMs' | 'treeMs' | 'machineMs' | 'psMs', number>> {
  const write = (path: string, value: unknown): void => writeFileSync(path, JSON.stringify(value));
  for (const name of ['sandboxes', 'processes']) mkdirSync(join(dir, name));
  for (const name of ['dev', 'sys']) mkdirSync(join(root, name), { recursive: true });
  const master = join(dir, 'master.yaml');
  const logs = { default_log_dir: 'log', stdio_log_dir: 'log/stdio', config_log_dir: null };
  write(master, { runtime_dir: join(dir, 'run'), cgroup_name: `${basename(dir)}.slice`, ...logs });
  write(join(dir, 'sandboxes/box.yaml'), { image_dir: join(root, '..'), allow_users: [1], allow_groups: [0] });
  write(join(root, 'sleep.yaml'), { executable: '/bin/sleep', arguments: ['1000'], user_id: 1, memory_limit: '16Mi' });
  const tree = spawn(process.execPath, [...lithos, 'tree', '-C', master], { stdio: 'inherit' });
  const exited = once(tree, 'exit');
  const client = treeClient(join(dir, 'run/tree.sock'), limitMs);
  /** Returns when the last container started. Asking often would slow down the tree. */
  const untilRunning = async (wanted: number): Promise<number> => {
    for (const end = performance.now() + limitMs; performance.now() < end && tree.exitCode === null; await sleep(500)) {
      const status = await client.status().catch(() => null);
      const running = status?.containers.filter(({ phase }) => phase === 'running');
      if (running?.length === wanted) return Math.max(...running.map(({ startedAtMs }) => startedAtMs ?? Number.NaN));
    }
    throw new Error(`the tree does not run ${wanted} containers`);
  };
  try {
    await untilRunning(0);
    write(join(dir, 'processes/box.yaml'), {
      sleep: { image: basename(root), config: '/sleep.yaml', instances: count },
    });
    const [begin, treeBefore, machineBefore] = [Date.now(), cpuUsOf(tree) / 1000, busyMs()];
    await client.reload();
    const eachMs = ((await untilRunning(count)) - begin) / count;
    const [treeMs, machineMs] = [(cpuUsOf(tree) / 1000 - treeBefore) / count, (busyMs() - machineBefore) / count];
    const psMs = median([1, 2, 3].map(() => spawnMs(process.execPath, [...lithos, 'ps', '-C', master])));
    return { eachMs, treeMs, machineMs, psMs };
  } finally {
    tree.kill('SIGTERM');
    await exited;
  }
}

function runcEachMs(dir: string, root: string): number {
  const file = join(makeBundle('runc', dir, root, false), 'config.json');
  writeFileSync(file, readFileSync(file, 'utf8').replace('"/bin/true"', '"/bin/sleep","1000"'));
  const runc = (...words: readonly string[]) =>
    spawnSync('runc', ['--root', join(dir, 'runc'), ...words], { stdio: 'ignore' });
  const names = Array.from({ length: runcCount }, (_, index) => `${basename(dir)}-${index}`);
  try {
    const begin = performance.now();
    for (const name of names) must(runc('run', '--detach', '-b', dir, name), 'runc run');
    return (performance.now() - begin) / runcCount;
  } finally {
    for (const name of names) runc('delete', '--force', name);
  }
}

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { nativeFile } from '../../src/native/load.ts';
import type { Peers } from '../peers.ts';
import { need } from '../programs.ts';

/** Private memory of a process, proc_pid_smaps(5). */
function privateKiB(pid: number): number {
  const text = readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8');
  return [...text.matchAll(/^Private_(?:Clean|Dirty):\s+(\d+) kB/gm)].reduce((sum, [, kib]) => sum + Number(kib), 0);
}

function childrenOf(pid: number): readonly number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').filter(Boolean).map(Number);
}

/**
 * Private memory in KiB of the processes that stay while a program runs: our knot with its init, and as peers tini and
 * conmon. Runs each twice, so that their shared program text is not counted as private.
 */
export async function supervisorMemory(dir: string, root: string, peers: Peers): Promise<number> {
  const started: ChildProcess[] = [];
  const start = (program: string, args: readonly string[]): number => {
    const child = spawn(program, args, { stdio: 'ignore' });
    started.push(child);
    return child.pid ?? -1;
  };
  const twice = async (program: string, args: (index: number) => readonly string[]): Promise<number> => {
    start(program, args(0));
    const pid = start(program, args(1));
    await sleep(400);
    return pid;
  };
  try {
    const knot = await twice(nativeFile('knot'), (index) => ['--plan', planOf(dir, root, index)]);
    const init = childrenOf(knot)[0] ?? -1;
    const own = privateKiB(knot) + privateKiB(init);
    await peers.measure('tini', async () =>
      privateKiB(await twice(need('tini'), () => ['-s', '--', '/usr/bin/sleep', '100'])),
    );
    await peers.measure('conmon', () => conmonMemory(dir));
    return own;
  } finally {
    for (const child of started) child.kill('SIGKILL');
  }
}

function planOf(dir: string, root: string, index: number): string {
  const state = join(dir, `knot${index}`);
  mkdirSync(state);
  const words = ['name', `bench/sleep.${index}`, 'state-dir', state, 'root', root, 'cwd', '/', 'uid', '0', 'gid', '0'];
  const spaces = ['mount', 'pid', 'ipc', 'uts'].flatMap((name) => ['unshare', name]);
  const rest = ['proc', '/proc', 'seccomp', 'default', 'no-new-privileges', 'output-file', join(state, 'out')];
  const plan = join(state, 'plan');
  writeFileSync(plan, [...words, ...spaces, ...rest, 'argv', '/bin/sleep', 'argv', '100'].join('\0'));
  return plan;
}

/** Runs conmon with a fake runtime, because only conmon's own memory is measured. */
async function conmonMemory(dir: string): Promise<number> {
  const pids: number[] = [];
  try {
    for (const name of ['one', 'two']) pids.push(await startConmon(join(dir, `conmon-${name}`), `bench${name}`));
    return privateKiB(pids[1] ?? -1);
  } finally {
    for (const pid of pids) {
      spawnSync('pkill', ['-P', `${pid}`]);
      spawnSync('kill', ['-9', `${pid}`]);
    }
  }
}

async function startConmon(folder: string, name: string): Promise<number> {
  mkdirSync(folder);
  const pidFile = join(folder, 'pid');
  const runtime = join(folder, 'runtime');
  // Like a real runtime, writes the pid of the container, which conmon then watches.
  writeFileSync(
    runtime,
    `#!/bin/sh\nwhile [ $# -gt 0 ]; do [ "$1" = --pid-file ] && file=$2; shift; done\nsleep 100 >/dev/null 2>&1 &\necho $! > "$file"\n`,
    { mode: 0o755 },
  );
  const conmonPid = join(folder, 'conmon-pid');
  spawnSync(need('conmon'), [
    ...['-c', name, '-u', name, '-r', runtime, '-b', folder, '-p', pidFile, '-P', conmonPid],
    ...['-l', `k8s-file:${join(folder, 'log')}`, '--socket-dir-path', folder, '--exit-dir', folder],
  ]);
  await sleep(300);
  if (!existsSync(conmonPid)) throw new Error('conmon has not written its pid');
  return Number(readFileSync(conmonPid, 'utf8'));
}

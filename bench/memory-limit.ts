import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { packageRoot } from '../src/native/load.ts';
import { must } from './programs.ts';

/** A cgroup whose limit counts all memory of a Node.js program: its heaps, its code, the page cache and the kernel. */
export interface MemoryLimit {
  /** Starts Node.js in the cgroup. */
  readonly node: readonly [command: string, ...words: string[]];
  /** The program must have ended. */
  remove(): void;
}

/** Throws if this user may not create cgroups. */
export function memoryLimit(mib: number): MemoryLimit {
  const name = `stellwerk-bench-${process.pid}`;
  const own = readFileSync('/proc/self/cgroup', 'utf8');
  const v1 = /^\d+:memory:(.*)$/m.exec(own)?.[1];
  // With cgroup v2, a group that has processes cannot limit groups below it.
  const parent = v1 === undefined ? dirname(/^0::(.*)$/m.exec(own)?.[1] ?? '/') : join('memory', v1);
  const group = join('/sys/fs/cgroup', parent, name);
  // The kernel charges a page of a file to the group that reads it first. So the group gets a copy that is not cached.
  const copy = join(packageRoot(), 'build', name);
  const remove = (): void => {
    rmSync(copy, { force: true });
    rmdirSync(group);
  };
  mkdirSync(group);
  try {
    writeFileSync(join(group, v1 === undefined ? 'memory.max' : 'memory.limit_in_bytes'), `${mib}M`);
    const swap = join(group, v1 === undefined ? 'memory.swap.max' : 'memory.swappiness');
    if (existsSync(swap)) writeFileSync(swap, '0');
    const uncachedCopy = 'cp "$0" "$1" && sync "$1" && dd if="$1" iflag=nocache count=0';
    must(spawnSync('sh', ['-c', uncachedCopy, process.execPath, copy]), 'a copy of Node.js');
  } catch (error) {
    remove();
    throw error;
  }
  return { node: ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', group, copy], remove };
}

import { mkdirSync, readFileSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';

/** Creates real cgroups (v1 or v2) for a benchmark and removes them afterwards. */
export interface CgroupCrowd {
  readonly groups: number;
  remove(): void;
}

/** The share of the groups in each v1 hierarchy. Together they have about 10 000 values. */
const v1Shares: readonly (readonly [controller: string, share: number])[] = [
  ['cpu', 1],
  ['cpuacct', 1],
  ['pids', 1],
  ['memory', 0.4],
];
const root = '/sys/fs/cgroup';

/** Throws if this user may not create cgroups. */
export function makeCgroups(count: number): CgroupCrowd {
  const made: string[] = [];
  const remove = (): void => {
    for (const folder of made.reverse()) rmdirSync(folder);
  };
  const make = (folder: string): void => {
    mkdirSync(folder);
    made.push(folder);
  };
  const name = `stellwerk-bench-${process.pid}`;
  const unified = /^cgroup2? \/sys\/fs\/cgroup cgroup2 /m.test(readFileSync('/proc/self/mounts', 'utf8'));
  try {
    for (const [controller, share] of unified ? ([['', 1]] as const) : v1Shares) {
      const parent = join(root, controller, name);
      make(parent);
      for (let index = 0; index < count * share; index++) make(join(parent, `g${index}`));
    }
  } catch (error) {
    remove();
    throw error;
  }
  return { groups: count, remove };
}

// The cgroups below that of the unit: one for the task, and one for the service, which must outlive it.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { joinCgroup } from '../../../lithos/instance/cgroup-processes.ts';
import { findHierarchies, type Hierarchy } from '../../../lithos/instance/cgroups.ts';
import { oomKillsOf } from '../../../lithos/instance/oom-kills.ts';
import { controllerLack } from './lack.ts';
import { maxPids } from './limits.ts';

/** A task decides what the service buffers for the agent. */
const serviceBytes = 512 * 2 ** 20;

export interface TaskCgroup {
  readonly folders: readonly string[];
  /** Where programs expect the folders. Compilers and virtual machines size themselves by the limit. */
  readonly views: readonly { readonly source: string; readonly target: string }[];
  hasOomKill(): boolean;
  hasRefusedFork(): boolean;
}

function hierarchyOf(all: readonly Hierarchy[], controller: string): Hierarchy {
  const offers = ({ unified, controllers, own }: Hierarchy): boolean =>
    (unified ? readFileSync(join(own, 'cgroup.controllers'), 'utf8').split(/\s/) : controllers).includes(controller);
  const found = all.find((each) => each.own.endsWith('.service') && offers(each));
  if (found !== undefined) return found;
  throw new Error(controllerLack(controller));
}

/** The kernel rounds down to pages. */
function setLimit(file: string, value: number): void {
  writeFileSync(file, `${value}`);
  const held = readFileSync(file, 'utf8').trim();
  if (!(Number(held) <= value)) throw new Error(`${file} is ${held} instead of ${value}, so the limit does not hold`);
}

function limitMemory({ unified, own }: Hierarchy, leaf: string, bytes: number): string {
  const folder = join(own, leaf);
  mkdirSync(folder, { recursive: true });
  setLimit(join(folder, unified ? 'memory.max' : 'memory.limit_in_bytes'), bytes);
  // The kernel may have no swap, or may not count it.
  const swap = join(folder, unified ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes');
  if (existsSync(swap)) setLimit(swap, unified ? 0 : bytes);
  if (!unified) setLimit(join(folder, 'memory.swappiness'), 0);
  return folder;
}

/** Needs root, who also keeps the files, so that the task cannot write to them. systemd removes the cgroups. */
export function createCgroup(memoryBytes: number): TaskCgroup {
  const all = findHierarchies(readFileSync('/proc/self/mountinfo', 'utf8'), readFileSync('/proc/self/cgroup', 'utf8'));
  const [memory, pids] = [hierarchyOf(all, 'memory'), hierarchyOf(all, 'pids')];
  joinCgroup(join(memory.own, 'service'), [`${process.pid}`]);
  if (memory.unified) writeFileSync(join(memory.own, 'cgroup.subtree_control'), '+memory +pids');
  limitMemory(memory, 'service', serviceBytes);
  const [ofMemory, ofPids] = [limitMemory(memory, 'task', memoryBytes), join(pids.own, 'task')];
  mkdirSync(ofPids, { recursive: true });
  setLimit(join(ofPids, 'pids.max'), maxPids);
  return {
    folders: [...new Set([ofMemory, ofPids])],
    views: [{ source: ofMemory, target: memory.unified ? '/sys/fs/cgroup' : '/sys/fs/cgroup/memory' }],
    hasOomKill: () => (oomKillsOf(ofMemory) ?? 0) > 0,
    hasRefusedFork: () => /^max [1-9]/m.test(readFileSync(join(ofPids, 'pids.events'), 'utf8')),
  };
}

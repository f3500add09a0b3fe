// Watches the limits of a running task, and makes room for it.
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TaskOrder } from '../task.ts';
import type { Caches } from './caches.ts';
import type { TaskCgroup } from './cgroup.ts';
import { diskBytes, measureDisks } from './disk.ts';
import {
  type Breach,
  type HostMemory,
  hostMemoryIn,
  isDiskFull,
  isHostFull,
  isMemoryShort,
  needsRoom,
} from './limits.ts';

/** A fast disk takes 100 MiB meanwhile. */
const lookMs = 50;
/** The host gets the space of deleted files a little later. */
const discardMs = 200;
/** While all other caches are in use. */
const evictAgainMs = 1000;

export function hostMemory(): HostMemory {
  return hostMemoryIn(readFileSync('/proc/meminfo', 'utf8'));
}

/** Returns false if that was not enough. */
export async function makeRoom(caches: Caches, isNeeded = needsRoom): Promise<boolean> {
  while (isNeeded(measureDisks())) {
    if (!(await caches.evict())) return false;
    await sleep(discardMs);
  }
  return true;
}

export interface Watched {
  readonly order: TaskOrder;
  readonly memoryBytes: number;
  readonly cgroup: TaskCgroup;
  readonly caches: Caches;
}

/** Calls `end` for each breach. The result ends the watch, and returns the limit that explains a failure of the program. */
export function watchLimits(
  { order, memoryBytes, cgroup, caches }: Watched,
  end: (breach: Breach) => void,
): () => Breach | null {
  const { limits, program } = order;
  const startedMs = performance.now();
  const memory: Breach = { kind: 'memory', bytes: memoryBytes, isSet: limits.memoryBytes !== null };
  const disk: Breach = { kind: 'disk', bytes: diskBytes() ?? 0 };
  let eviction: 'idle' | 'running' | 'exhausted' = 'idle';
  let fullAtMs = Number.NEGATIVE_INFINITY;

  async function evict(): Promise<void> {
    eviction = 'running';
    if (!(await makeRoom(caches).catch(() => false))) {
      eviction = 'exhausted';
      await sleep(evictAgainMs);
    }
    eviction = 'idle';
  }

  function look(): Breach | null {
    if (cgroup.hasOomKill()) return memory;
    if (isMemoryShort(hostMemory())) return { kind: 'host-memory' };
    if (performance.now() - startedMs > limits.timeMs) return { kind: 'time', ms: limits.timeMs };
    const disks = measureDisks();
    if (isHostFull(disks)) return { kind: 'host-disk' };
    if (eviction === 'idle' && needsRoom(disks)) void evict();
    if (!isDiskFull(disks)) return null;
    fullAtMs = performance.now();
    // A push should not fail because a build of another app is about to.
    return eviction === 'exhausted' && program === 'deploy' ? disk : null;
  }

  const timer = setInterval(() => {
    const breach = look();
    if (breach !== null) end(breach);
  }, lookMs);
  return () => {
    clearInterval(timer);
    if (cgroup.hasOomKill()) return memory;
    return isDiskFull(measureDisks()) || performance.now() - fullAtMs < 10_000 ? disk : null;
  };
}

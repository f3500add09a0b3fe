import type { MasterConfig } from '../config/master-config.ts';
import { type Cgroups, openCgroups } from '../instance/cgroups.ts';
import { oomKillsOf, oomKillWatch } from '../instance/oom-kills.ts';
import type { Instance } from './state.ts';

/** The cgroups of a tree's instances, by the names of the instances. */
export interface CgroupLeaves {
  /** Call once, before the first start or adoption. */
  open(): void;
  /** Null if the master config names no cgroup. */
  cgroups(): Cgroups | null;
  folderOf(name: string): string | null;
  /** Moves the knot and its container out of the tree's service. */
  shelter(name: string, knotPid: number): void;
  /** Call before a start. Cancels the removal of the cgroup, whose earlier OOM kills then no longer count. */
  keep(name: string): void;
  /** The cgroup is removed by `sweep` as soon as it is empty. */
  release(name: string): void;
  sweep(): void;
  /** Whether a released cgroup still has processes. */
  hasReleased(): boolean;
  /** By name, the number of processes that the kernel has killed for lack of memory since the last call. */
  newOomKills(running: readonly Pick<Instance, 'name' | 'adopted'>[]): ReadonlyMap<string, number>;
}

export function cgroupLeaves(
  { cgroupName, cgroupControllers }: MasterConfig,
  warn: (text: string) => void,
): CgroupLeaves {
  let cgroups: Cgroups | null = null;
  const released = new Set<string>();
  const seenKills = new Map<string, number>();
  const mayHaveKilled = oomKillWatch();
  /** The instances whose counter has been read since the last kill on this host. */
  const examined = new Set<string>();
  const folderOf = (name: string): string | null => cgroups?.folderOf(leafOf(name)) ?? null;
  const killsOf = (name: string): number | null => {
    const folder = folderOf(name);
    return folder === null ? null : oomKillsOf(folder);
  };
  return {
    open() {
      if (cgroupName !== null) cgroups = openCgroups({ name: cgroupName, controllers: cgroupControllers, warn });
    },
    cgroups: () => cgroups,
    folderOf,
    shelter: (name, knotPid) => cgroups?.shelter(knotPid, leafOf(name)),
    keep(name) {
      released.delete(name);
      seenKills.set(name, killsOf(name) ?? 0);
    },
    release(name) {
      seenKills.delete(name);
      examined.delete(name);
      released.add(name);
    },
    sweep() {
      for (const name of released) if (cgroups?.remove(leafOf(name)) !== false) released.delete(name);
    },
    hasReleased: () => released.size > 0,
    newOomKills(running) {
      if (mayHaveKilled()) examined.clear();
      const found = new Map<string, number>();
      for (const { name, adopted } of running) {
        const kills = examined.has(name) ? null : killsOf(name);
        examined.add(name);
        if (kills === null) continue;
        // The previous tree already reported the kills from before the adoption.
        const before = seenKills.get(name) ?? (adopted ? kills : 0);
        seenKills.set(name, kills);
        if (kills > before) found.set(name, kills - before);
      }
      return found;
    },
  };
}

/** The name of the cgroup of `SANDBOX/PROCESS.N`. */
function leafOf(name: string): string {
  return `${name.replace('/', ':')}.scope`;
}

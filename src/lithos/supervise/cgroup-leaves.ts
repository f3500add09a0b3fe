import type { MasterConfig } from '../config/master-config.ts';
import { type Cgroups, openCgroups } from '../instance/cgroups.ts';
import { oomKillsOf } from '../instance/oom-kills.ts';

/** The cgroups of a tree's instances, by the names of the instances. */
export interface CgroupLeaves {
  /** Call once, before the first start or adoption. */
  open(): void;
  /** Null if the master config names no cgroup. */
  cgroups(): Cgroups | null;
  folderOf(name: string): string | null;
  /** Moves the knot and its container out of the tree's service. */
  shelter(name: string, knotPid: number): void;
  /** Call before a start. Cancels the removal of the cgroup. */
  keep(name: string): void;
  /** The cgroup is removed by `sweep` as soon as it is empty. */
  release(name: string): void;
  sweep(): void;
  /** Whether a released cgroup still has processes. */
  hasReleased(): boolean;
  /** The number of processes that the kernel has killed for lack of memory since the last call. */
  newOomKills(name: string, isAdopted: boolean): number;
  /** Call after an exit. The cgroup's counter carries over to the next run. */
  resetOomKills(name: string): void;
}

export function cgroupLeaves(
  { cgroupName, cgroupControllers }: MasterConfig,
  warn: (text: string) => void,
): CgroupLeaves {
  let cgroups: Cgroups | null = null;
  const released = new Set<string>();
  const seenKills = new Map<string, number>();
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
    keep: (name) => void released.delete(name),
    release(name) {
      seenKills.delete(name);
      released.add(name);
    },
    sweep() {
      for (const name of released) if (cgroups?.remove(leafOf(name)) !== false) released.delete(name);
    },
    hasReleased: () => released.size > 0,
    newOomKills(name, isAdopted) {
      const kills = killsOf(name);
      if (kills === null) return 0;
      // The previous tree already reported the kills from before the adoption.
      const before = seenKills.get(name) ?? (isAdopted ? kills : 0);
      seenKills.set(name, kills);
      return Math.max(0, kills - before);
    },
    resetOomKills: (name) => void seenKills.set(name, killsOf(name) ?? 0),
  };
}

/** The name of the cgroup of `SANDBOX/PROCESS.N`. */
function leafOf(name: string): string {
  return `${name.replace('/', ':')}.scope`;
}

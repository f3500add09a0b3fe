// A worker that crashes or is killed never releases the requests that it has counted against the limits. Its app could
// stay at its limit for good. So the zones of the counters get new names, and the reload starts them at zero.

export interface WorkerWatch {
  /** `workers` are those of the current configuration. Returns true if one has ended without a reload. */
  look(master: number | null, workers: readonly number[]): boolean;
  /** Call before each reload, with the workers that it will replace. */
  expectReload(master: number | null, workers: readonly number[]): void;
  /** Part of the names of the zones. */
  losses(): number;
}

export function workerWatch(): WorkerWatch {
  let known = { master: null as number | null, workers: [] as readonly number[] };
  /** A reload can take any time. It is over when all workers have been replaced. */
  let isReloading = false;
  let losses = 0;
  return {
    look(master, workers) {
      const kept = known.workers.filter((pid) => workers.includes(pid)).length;
      // A reload starts all new workers before it ends an old one, so it cannot replace just some.
      const isPartlyReplaced = kept > 0 && workers.length === known.workers.length;
      const isLost = master === known.master && kept < known.workers.length && (!isReloading || isPartlyReplaced);
      if (kept === 0 && known.workers.length > 0) isReloading = false;
      known = { master, workers };
      if (isLost) losses += 1;
      return isLost;
    },
    expectReload(master, workers) {
      known = { master, workers };
      isReloading = true;
    },
    losses: () => losses,
  };
}

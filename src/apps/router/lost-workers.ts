// A worker that crashes or is killed never releases the requests that it has counted against the limits. Its app could
// stay at its limit for good. So the zones of the counters get new names, and the reload starts them at zero.

export interface WorkerWatch {
  /** `workers` are those of the current configuration. Returns true if one has ended without a reload. */
  look(master: number | null, workers: readonly number[]): boolean;
  /** Call at each reload. */
  forget(): void;
  /** Part of the names of the zones. */
  losses(): number;
}

/** Until then, the workers of the last configuration may not show that they are old. */
const reloadMs = 3_000;

export function workerWatch(nowMs: () => number = () => performance.now()): WorkerWatch {
  let known = { master: null as number | null, workers: [] as readonly number[] };
  let reloadedAtMs = Number.NEGATIVE_INFINITY;
  let losses = 0;
  return {
    look(master, workers) {
      if (nowMs() - reloadedAtMs < reloadMs) return false;
      const isLost = master === known.master && known.workers.some((pid) => !workers.includes(pid));
      known = { master, workers };
      if (isLost) losses += 1;
      return isLost;
    },
    forget() {
      known = { master: null, workers: [] };
      reloadedAtMs = nowMs();
    },
    losses: () => losses,
  };
}

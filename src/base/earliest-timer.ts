/** A timer that is never postponed, so that frequent events cannot keep it from firing. */
export interface EarliestTimer {
  /** Fires once after this time, or earlier if an earlier time is already planned. */
  plan(delayMs: number): void;
  /** Cancels the planned call and ignores later plans. */
  close(): void;
}

export function earliestTimer(fire: () => void): EarliestTimer {
  let planned: { readonly atMs: number; readonly timer: NodeJS.Timeout } | null = null;
  let isClosed = false;
  return {
    plan(delayMs) {
      const atMs = performance.now() + delayMs;
      if (isClosed || (planned !== null && planned.atMs <= atMs)) return;
      clearTimeout(planned?.timer);
      const timer = setTimeout(() => {
        planned = null;
        fire();
      }, delayMs);
      planned = { atMs, timer };
    },
    close() {
      isClosed = true;
      clearTimeout(planned?.timer);
    },
  };
}

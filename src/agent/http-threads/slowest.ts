/** The slowest request of the previous minute and the current one. */
export interface Slowest {
  note(path: string, ms: number): void;
  now(): { readonly path: string; readonly ms: number } | null;
}

const periodMs = 60_000;

export function slowest(nowMs: () => number = () => performance.now()): Slowest {
  type Found = { readonly path: string; readonly ms: number } | null;
  let present: Found = null;
  let past: Found = null;
  let sinceMs = nowMs();
  const turn = (): void => {
    const passed = nowMs() - sinceMs;
    if (passed < periodMs) return;
    past = passed < 2 * periodMs ? present : null;
    present = null;
    sinceMs = nowMs();
  };
  return {
    note(path, ms) {
      turn();
      if (present === null || ms > present.ms) present = { path, ms: Math.round(ms) };
    },
    now() {
      turn();
      return past !== null && (present === null || past.ms > present.ms) ? past : present;
    },
  };
}

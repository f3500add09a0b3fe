// Decides whether a daemon is frozen. The time of an answer would not tell that from load or a slow disk. So this judges
// only what the kernel says about its threads, and it counts looks, because the tree may have been paused too.
import type { FreezeKind } from './api.ts';

export interface Thread {
  readonly id: number;
  /** `busy`: it runs, or waits for a processor or a disk. */
  readonly state: 'busy' | 'asleep' | 'stopped';
  /** Grows whenever it has run. */
  readonly switches: number;
}

export interface Vigil {
  /** With the number of consecutive looks that have found each unchanged. */
  readonly threads: readonly (Thread & { readonly looks: number })[];
  /** The looks since a connection should have woken it. Null: none has been made since it last ran. */
  readonly looksSinceCall: number | null;
}

export const lookMs = 2_000;
export const newVigil: Vigil = { threads: [], looksSinceCall: null };

/** A profiler stops a program too, but only for a moment. */
const stoppedLooks = 3;
const quietLooks = 4;
const unansweredLooks = 5;

export function vigilAfter(before: Vigil, seen: readonly Thread[]): Vigil {
  const threads = seen.map((thread) => {
    const last = before.threads.find(({ id }) => id === thread.id);
    const isSame = last?.state === thread.state && last.switches === thread.switches;
    return { ...thread, looks: isSame ? last.looks + 1 : 1 };
  });
  const { looksSinceCall } = before;
  return { threads, looksSinceCall: looksSinceCall !== null && isQuiet(threads) ? looksSinceCall + 1 : null };
}

/** An idle daemon looks like a hung one until somebody connects to it. */
export function needsCall({ threads, looksSinceCall }: Vigil): boolean {
  return looksSinceCall === null && isQuiet(threads);
}

export function freezeOf({ threads, looksSinceCall }: Vigil): FreezeKind | null {
  if (threads.some(({ state, looks }) => state === 'stopped' && looks >= stoppedLooks)) return 'stopped';
  return (looksSinceCall ?? 0) >= unansweredLooks ? 'hung' : null;
}

function isQuiet(threads: Vigil['threads']): boolean {
  return threads.length > 0 && threads.every(({ state, looks }) => state === 'asleep' && looks >= quietLooks);
}

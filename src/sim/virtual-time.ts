import { setImmediate } from 'node:timers/promises';
import { eventQueue } from '../base/event-queue.ts';

/** Time for shells that use promises and streams. They must have no other timers, and no real input or output. */
export interface VirtualTime {
  nowMs(): number;
  /** Returns a function that cancels the timer. */
  after(ms: number, act: () => void): () => void;
  sleep(ms: number): Promise<void>;
  /** Fires the timers of the next `ms` in order. All that one has caused happens before the next. */
  run(ms: number): Promise<void>;
}

export function virtualTime(): VirtualTime {
  const queue = eventQueue<{ act: (() => void) | null }>();
  let nowMs = 0;
  const after = (ms: number, act: () => void): (() => void) => {
    const timer: { act: (() => void) | null } = { act };
    queue.push(nowMs + ms, timer);
    return () => {
      timer.act = null;
    };
  };
  return {
    nowMs: () => nowMs,
    after,
    sleep: (ms) => new Promise((resolve) => after(ms, resolve)),
    async run(ms) {
      const endMs = nowMs + ms;
      await setImmediate();
      while ((queue.peekMs() ?? Number.POSITIVE_INFINITY) <= endMs) {
        const next = queue.pop();
        if (!next?.item.act) continue;
        nowMs = next.atMs;
        next.item.act();
        await setImmediate();
      }
      nowMs = endMs;
    },
  };
}

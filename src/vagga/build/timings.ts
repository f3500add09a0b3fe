import { appendFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Stored next to the root. Each step has a line: seconds since the build began, duration in seconds, and title. */
export const timingsFile = 'timings.log';

/** Times are in ms. */
export function timingLine(sinceMs: number, tookMs: number, what: string): string {
  const seconds = (ms: number): string => (ms / 1000).toFixed(3).padStart(9);
  return `${seconds(sinceMs)} ${seconds(tookMs)} ${what}\n`;
}

/** `mark` records the time since the previous mark. */
export function timings(root: string, now: () => number = () => performance.now()): { mark(what: string): void } {
  const file = join(dirname(root), timingsFile);
  const begun = now();
  let last = begun;
  return {
    mark(what) {
      const time = now();
      appendFileSync(file, timingLine(time - begun, time - last, what));
      last = time;
    },
  };
}

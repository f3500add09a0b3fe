import type { LogLine } from '../../apps/model/logs.ts';
import { inOrder } from './line.ts';

/**
 * Delays lines while a slow host may still send earlier ones. The returned function takes new lines and the time up to
 * which all hosts have been read, and returns the lines that are due. `longestMs` limits the delay if a clock is ahead.
 */
export function holdBack(
  longestMs: number,
): (lines: readonly LogLine[], readMs: number, nowMs: number) => readonly LogLine[] {
  let held: readonly { readonly time: number | null; readonly line: LogLine; readonly dueMs: number }[] = [];
  return (lines, readMs, nowMs) => {
    const all = inOrder([held, lines.map((line) => ({ time: line.time, line, dueMs: nowMs + longestMs }))]);
    const due = all.findLastIndex(({ time, dueMs }) => (time ?? 0) <= readMs || dueMs <= nowMs) + 1;
    held = all.slice(due);
    return all.slice(0, due).map(({ line }) => line);
  };
}

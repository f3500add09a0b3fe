import { describe, expect, it } from 'vitest';
import { isMeant, parseLogName } from '../../src/agent/logs/name.ts';
import {
  type Progress,
  restartProgress,
  type Seen,
  settledMs,
} from '../../src/cli/cluster/containers/restart-progress.ts';

const before: Seen = { phase: 'running', pid: 10, startTime: 1, restarts: 4, lastEnd: null };
const back: Seen = { phase: 'running', pid: 20, startTime: 9, restarts: 5, lastEnd: null };
const end = { atMs: 0, exitCode: 3, signal: null, failure: null, oomKilled: false, memoryPressure: null };

/** Evaluates a series of samples of a container. Times are in ms since the request. */
function judge(...looks: readonly (readonly [atMs: number, seen: Seen | null])[]): Progress {
  let progress: Progress = { kind: 'waits', watched: { before, untilMs: 10_000, running: null } };
  for (const [atMs, seen] of looks) {
    if (progress.kind === 'waits') progress = restartProgress(progress.watched, seen, atMs);
  }
  return progress;
}

describe('the progress of a restart', () => {
  it('is complete when the new program has run for a while', () => {
    expect(judge([10, before], [50, { ...before, phase: 'stopping' }], [100, back])).toMatchObject({ kind: 'waits' });
    expect(judge([100, back], [99 + settledMs, back])).toMatchObject({ kind: 'waits' });
    expect(judge([100, back], [100 + settledMs, back])).toEqual({ kind: 'back', pid: 20 });
  });

  it('has failed when the new program exits, even between two polls', () => {
    const reason = 'its program has ended again: exit code 3';
    const waiting: Seen = { phase: 'waiting', pid: null, startTime: null, restarts: 5, lastEnd: end };
    expect(judge([100, back], [300, waiting])).toEqual({ kind: 'failed', reason });
    expect(judge([100, waiting])).toEqual({ kind: 'failed', reason });
    const third: Seen = { ...back, pid: 30, restarts: 6, lastEnd: end };
    expect(judge([100, third])).toEqual({ kind: 'failed', reason });
    expect(judge([100, back], [300, third])).toEqual({ kind: 'failed', reason });
  });

  it('waits for the restart-timeout, but not for ever', () => {
    const waiting: Seen = { phase: 'waiting', pid: null, startTime: null, restarts: 4, lastEnd: end };
    expect(judge([100, waiting], [5_000, waiting])).toMatchObject({ kind: 'waits' });
    expect(judge([10_001, waiting])).toEqual({ kind: 'failed', reason: 'it is still waiting' });
    expect(judge([100, null])).toMatchObject({ kind: 'failed' });
  });
});

describe('the name of containers', () => {
  const means = (text: string) => {
    const pattern = parseLogName(text);
    return pattern === null ? null : isMeant(pattern, 'shop/web.1');
  };

  it('selects a sandbox, a process or an instance', () => {
    expect(['shop', 'shop/web', 'shop/web.1'].map(means)).toEqual([true, true, true]);
    expect(['sho', 'shop/we', 'shop/web.0', 'shop/web.11'].map(means)).toEqual([false, false, false, false]);
    expect(['', 'shop/', 'shop/web.', 'shop/web.x', 'a/b/c', 'web.1'].map(means)).toEqual(Array(6).fill(null));
  });
});

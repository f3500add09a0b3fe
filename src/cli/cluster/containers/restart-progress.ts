import { constants } from 'node:os';
import type { ContainerEnd, ContainerStatus } from '../../../lithos/tree/status.ts';

/** The part of a container's status that shows the progress of a restart. */
export type Seen = Pick<ContainerStatus, 'phase' | 'pid' | 'startTime' | 'restarts' | 'lastEnd'>;

export interface Watched {
  readonly before: Seen;
  /** The deadline for the new program to be running. */
  readonly untilMs: number;
  /** The new program, and since when it has been seen running. */
  readonly running: { readonly program: string; readonly sinceMs: number } | null;
}

export type Progress =
  | { readonly kind: 'waits'; readonly watched: Watched }
  | { readonly kind: 'back'; readonly pid: number | null }
  | { readonly kind: 'failed'; readonly reason: string };

/** A program must run this long to count as started. Most config errors make it exit sooner. */
export const settledMs = 2_000;

/** Evaluates a container's status after a restart request. `seen` is null if its host no longer has it. */
export function restartProgress(watched: Watched, seen: Seen | null, nowMs: number): Progress {
  const { before, running } = watched;
  if (seen === null) return { kind: 'failed', reason: 'it has been removed from the configuration' };
  const program = programOf(seen);
  const isNew = program !== null && program !== programOf(before);
  if (running !== null && program !== running.program) return ended(seen.lastEnd);
  // A further restart means that the requested start failed between two polls.
  if (seen.restarts > before.restarts + 1) return ended(seen.lastEnd);
  if (seen.phase === 'waiting' && seen.restarts > before.restarts) return ended(seen.lastEnd);
  if (isNew && seen.phase === 'running') {
    const sinceMs = running?.sinceMs ?? nowMs;
    if (nowMs - sinceMs >= settledMs) return { kind: 'back', pid: seen.pid };
    return { kind: 'waits', watched: { ...watched, running: { program, sinceMs } } };
  }
  if (nowMs > watched.untilMs) return { kind: 'failed', reason: `it is still ${seen.phase}` };
  return { kind: 'waits', watched };
}

/** Whether the program ended by SIGKILL at the requested restart. */
export function wasKilled(seen: Seen | null): boolean {
  return seen?.lastEnd?.signal === constants.signals.SIGKILL && !seen.lastEnd.oomKilled;
}

function programOf({ pid, startTime }: Seen): string | null {
  return pid === null ? null : `${pid} ${startTime}`;
}

function ended(end: ContainerEnd | null): Progress {
  return { kind: 'failed', reason: `its program has ended again: ${end === null ? 'unknown reason' : causeOf(end)}` };
}

function causeOf({ failure, oomKilled, signal, exitCode }: ContainerEnd): string {
  if (failure !== null) return failure.message;
  if (oomKilled) return 'out of memory';
  return signal === null ? `exit code ${exitCode}` : `signal ${signal}`;
}

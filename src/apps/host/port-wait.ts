// Decides how long a program may take to listen before it counts as one that does not listen.
import type { Release, ReleaseProcess } from '../model/release.ts';

const steadyMs = 2_000;
/** A database may have to initialize its volume first. */
const steadyWithVolumeMs = 10_000;
/** For a known worker. A program that cannot start usually ends within this time. */
const workerMs = 500;
/** Delays the first start of a program that ignores PORT. If PORT opens later, the door changes to it. */
const firstPreferredMs = 10_000;
const longestMs = 120_000;
/** Of `ready-within`, so that a program which has stopped listening for good does not fail its update. */
const longestShare = 0.75;

export function usualPortWaitMs({ volumes }: Pick<ReleaseProcess, 'volumes'>): number {
  return volumes.length > 0 ? steadyWithVolumeMs : steadyMs;
}

/** How long a program gets to open the port in PORT while it listens on one other port, or on several. */
export type PreferredWait = Readonly<Record<'one' | 'several', number>>;

/** `formerPort` is that of earlier instances. */
export function preferredWaitMs(
  process: ReleaseProcess,
  hasRoutes: boolean,
  formerPort: number | undefined,
): PreferredWait {
  const longMs = Math.min(longestMs, longestShare * process.update.readyWithinMs);
  const firstMs = formerPort === undefined && hasRoutes ? Math.min(firstPreferredMs, longMs) : 0;
  const one = formerPort === process.preferredPort ? longMs : firstMs;
  // The router could not choose among several other ports, so waiting is the only alternative to a failure.
  return { one, several: hasRoutes ? longMs : one };
}

export interface PortHistory {
  /** Whether earlier instances of the process have listened. */
  readonly listens: boolean | undefined;
  /** The scheduler already counts the instance as ready. */
  readonly isReady: boolean;
  /** An update will watch the instance, and so notices a later crash. */
  readonly isWatched: boolean;
}

export function portWaitMs(release: Release, name: string, process: ReleaseProcess, history: PortHistory): number {
  // A process that only waits for others is a client, and its volume has no database.
  const isClient =
    (process.after ?? []).length > 0 && !Object.values(release.processes).some(({ after }) => after?.includes(name));
  const usualMs = isClient ? steadyMs : usualPortWaitMs(process);
  if (process.port !== 'none' && (process.port !== 'find' || process.check !== 'auto')) return usualMs;
  if (history.isReady) return workerMs;
  if (history.listens) return Math.max(usualMs, Math.min(longestMs, longestShare * process.update.readyWithinMs));
  // If no process waits for a port, the command is enough to decide.
  const isWorker =
    history.listens === false || ((process.port === 'none' || isClient) && process.checkCommand !== undefined);
  const noticesCrash = process.checkCommand !== undefined || (history.isWatched && process.update.watchMs > 0);
  return isWorker && noticesCrash ? workerMs : usualMs;
}

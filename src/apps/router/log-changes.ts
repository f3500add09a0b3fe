import { type FSWatcher, watch } from 'node:fs';

/** Tells which apps have had requests, so that the logs of idle ones cost nothing. */
export interface LogChanges {
  /** The apps whose logs have changed since the last call. Null: any may have. */
  take(): ReadonlySet<string> | null;
  /** The next `take` watches again. */
  close(): void;
}

/** The kernel drops events if its queue is full, and the folder may have been replaced. */
const renewMs = 60_000;
/** Each event wakes the agent. Beyond this number between two calls, a look at all logs costs less. */
const maxEvents = 20;

export function logChanges(folder: string): LogChanges {
  let watcher: FSWatcher | null = null;
  let renewAtMs = 0;
  let changed = new Set<string>();
  let events = 0;

  function close(): void {
    watcher?.close();
    watcher = null;
  }

  function note(name: string | null): void {
    changed.add(name?.split('.')[0] ?? '');
    events += 1;
    if (events > maxEvents) close();
  }

  function renew(): void {
    close();
    renewAtMs = performance.now() + renewMs;
    try {
      watcher = watch(folder, { persistent: false }, (_, name) => note(name));
      watcher.on('error', close);
    } catch {
      // The folder does not exist yet, or no watches are left.
    }
  }

  return {
    take() {
      const taken = changed;
      changed = new Set();
      events = 0;
      if (watcher !== null && performance.now() < renewAtMs) return taken;
      renew();
      return null;
    },
    close,
  };
}

// At a reload, nginx closes its idle connections, and a request that is just being sent on one of them fails. So busy
// clients are first told to close their connections.
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostSettings } from '../model/host-settings.ts';
import { beginClosing, endClosing } from './calm.ts';
import { routerPath } from './layout.ts';

/** A connection that is not used within this time is unlikely to be used at the moment of the reload. */
const beforeMs = 2_000;
/** The old workers serve until nginx has read the configuration and started new ones. */
const afterMs = 1_000;
/** That takes longer on a busy host, and never happens if nginx refuses the configuration. */
const longestAfterMs = 10_000;
const lookMs = 100;

export interface ConnectionCloser {
  /** Calls `reload` while each answer ends its connection. A router without requests is reloaded at once. */
  around(reload: () => Promise<void>): Promise<void>;
  /** It stays active for a moment after `around` has resolved. */
  isActive(): boolean;
}

export function connectionCloser(settings: HostSettings, currentWorkers: () => readonly number[]): ConnectionCloser {
  let isActive = false;

  async function end(old: readonly number[]): Promise<void> {
    const endMs = performance.now() + longestAfterMs;
    await sleep(afterMs);
    while (performance.now() < endMs && currentWorkers().some((pid) => old.includes(pid))) await sleep(lookMs);
    // The next look at the program removes the file too, and reports an error.
    succeeds(() => endClosing(settings));
    isActive = false;
  }

  return {
    async around(reload) {
      // A full disk must not prevent the reload.
      if (!hasRequests(settings) || !succeeds(() => beginClosing(settings))) return reload();
      isActive = true;
      await sleep(beforeMs);
      const old = currentWorkers();
      // A deployment waits for the new configuration, but need not wait for the end of this.
      await reload().finally(() => void end(old));
    },
    isActive: () => isActive,
  };
}

function succeeds(action: () => void): boolean {
  try {
    action();
    return true;
  } catch {
    return false;
  }
}

function hasRequests(settings: HostSettings): boolean {
  const folder = routerPath(settings, 'log');
  return readdirSync(folder).some((name) => {
    const { size = 0, mtimeMs = 0 } = statSync(join(folder, name), { throwIfNoEntry: false }) ?? {};
    return size > 0 && Date.now() - mtimeMs < beforeMs;
  });
}

// At a reload, nginx closes its idle connections, and a request that is just being sent on one of them fails. So busy
// clients are first told to close their connections.
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { HostSettings } from '../model/host-settings.ts';
import { routerPath } from './layout.ts';

/** A connection that is not used within this time is unlikely to be used at the moment of the reload. */
const beforeMs = 2_000;
/** The old workers serve until nginx has read the configuration and started new ones. */
const afterMs = 1_000;

/** Calls `reload` while each answer ends its connection. A router without requests is reloaded at once. */
export async function whileClosing(settings: HostSettings, reload: () => Promise<void>): Promise<void> {
  const file = routerPath(settings, 'closing');
  if (!hasRequests(settings) || !create(file)) return reload();
  try {
    await sleep(beforeMs);
    await reload();
    await sleep(afterMs);
  } finally {
    rmSync(file, { force: true });
  }
}

/** A full disk must not prevent the reload. */
function create(file: string): boolean {
  try {
    writeFileSync(file, '');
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

// Waits for the copies of the databases, and opens them.
import { KeeperError } from '../../../../src/apps/storage/model/keeper-api.ts';
import { keeperClient } from '../../../../src/apps/storage/pool/client.ts';
import type { DatabaseApp } from '../history.ts';
import { type SoakHost, volumesFolder } from '../host.ts';
import type { Operator } from '../operator.ts';
import { splitPostgres, sqlite } from './databases.ts';
import { checkedRows } from './integrity.ts';

/**
 * Waits until each volume has a current copy with all writes up to `sinceMs`, and returns their host. The data of
 * PostgreSQL is idle between checkpoints, so its copy can be current while that of the log lacks commits.
 */
export function copied(operator: Operator, app: DatabaseApp, sinceMs = Date.now()): Promise<SoakHost> {
  return operator.until(`current copies of the volumes of ${app}`, async () => {
    const { storage = [] } = await operator.app(app);
    const found = storage
      .filter(({ name }) => name === 'data' || name === 'log')
      .map(({ copies }) => copies.find(({ state, upTo }) => state === 'current' && (upTo ?? 0) >= sinceMs));
    return found.every(Boolean) && operator.host(found[0]?.host);
  });
}

/** Checks the snapshots that the host has received, except those in `checked`, and adds them to it. */
export async function checkCopies(
  operator: Operator,
  host: SoakHost,
  app: DatabaseApp,
  checked: Set<string>,
): Promise<void> {
  const [volume, log, database] = [`${app}/data`, `${app}/log`, app === 'ledger' ? splitPostgres : sqlite];
  const { requests, reads } = operator.history;
  // The others were given up, or the judge reports them.
  const kept = new Set<number | null>(reads.findLast((read) => read.app === app)?.ids);
  const writes = requests.filter((each) => each.app === app && each.failure === null && kept.has(each.id));
  const keeper = keeperClient(host.path('run/lithos/keeper.sock'));
  const { volumes } = await keeper.list();
  const filesOf = (name: string, id: string): string => host.path(volumesFolder, '.snapshots', name, id, 'data');
  for (const { id, atMs, receivedAtMs, set } of volumes[volume]?.snapshots ?? []) {
    const title = `the copy ${id} of ${volume} on ${host.label}`;
    const logId = volumes[log]?.snapshots.find((each) => set?.others.includes(each.id))?.id;
    const before = writes.filter((write) => write.atMs < atMs - operator.startMs);
    // Without an earlier write, it may be from before the table was created.
    if (receivedAtMs === undefined || before.length === 0 || checked.has(title)) continue;
    // The rest of its set is on its way.
    if (database.hasLogVolume && logId === undefined) continue;
    checked.add(title);
    try {
      await keeper.hold(volume, 'soak', [id]);
      if (logId !== undefined) await keeper.hold(log, 'soak', [logId]);
      const rows = await checkedRows(database, filesOf(volume, id), logId && filesOf(log, logId));
      const missing = before.filter((write) => !rows.has(write.id ?? 0));
      if (missing.length > 0)
        throw new Error(`${missing.length} writes from before its time are missing; the first is ${missing[0]?.id}`);
    } catch (error) {
      const isThinned = error instanceof KeeperError && error.code === 'missing';
      if (!isThinned) throw new Error(`${title}: ${(error as Error).message}`);
    } finally {
      for (const name of [volume, log]) await keeper.release(name, 'soak');
    }
  }
}

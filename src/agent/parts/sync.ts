import { resolve } from 'node:path';
import type { Cluster } from '../../cluster/shell.ts';
import { Sync } from '../../sync/shell.ts';
import type { Identity } from '../access/identity.ts';
import { grantsKind } from '../access/people.ts';
import type { Stops } from '../daemon.ts';
import type { AgentOptions } from '../options/agent.ts';
import type { RecordStore } from '../records/store.ts';

/** Starts the distribution of images. */
export function startSync(
  options: AgentOptions,
  { hostname, keys }: Identity,
  cluster: Cluster,
  records: RecordStore,
  { stops, warn }: Stops,
): Sync {
  const { host } = options;
  const addsLocalhost = options.bindLocalhost && !['0.0.0.0', '::', '127.0.0.1'].includes(host);
  const sync = new Sync({
    settings: {
      syncDir: resolve(options.syncDir),
      lithosMaster: resolve(options.lithosMaster),
      clusterName: options.clusterName,
      hostname,
      hosts: addsLocalhost ? [host, '127.0.0.1'] : [host],
      port: options.syncPort ?? options.port + 3,
      keys,
      upRate: options.syncUp ?? null,
      placerSocket: options.syncPlacer ?? null,
    },
    cluster,
    grants: () => [...records.all(grantsKind).values()],
    log: warn,
  });
  stops.push(
    () => sync.stop(),
    records.onChange(() => sync.sendGrants()),
  );
  return sync;
}

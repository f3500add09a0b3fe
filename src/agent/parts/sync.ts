import { resolve } from 'node:path';
import { deployKeys } from '../../features/access/deploy-key.ts';
import { keyOwners } from '../../features/access/key-owners.ts';
import { grantsOf, keysOf } from '../../features/access/person.ts';
import { grantRecords } from '../../features/access/records.ts';
import { precedingGreeting } from '../../formats/preceding.ts';
import { fingerprintOf } from '../../ssh/public-key.ts';
import { signText } from '../../ssh/signature.ts';
import { signingKeyTypes } from '../../ssh/signing-key.ts';
import { syncMetrics, syncRoutes, syncStream } from '../../sync/routes.ts';
import { Sync } from '../../sync/shell.ts';
import { acceptanceText } from '../../sync/trust/acceptance.ts';
import type { Greeting } from '../../sync/trust/greeting.ts';
import type { Stops } from '../daemon.ts';
import type { AgentNode } from '../node/node.ts';
import type { Served } from '../node/served.ts';

/** Starts the distribution of images. */
export function startSync({ options, hostname, keys, cluster, records }: AgentNode, { stops, warn }: Stops): Sync {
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
    grants() {
      const stored = grantRecords.all(records);
      const owners = keyOwners((kind) => records.all(kind));
      const grants = [...stored.keys()]
        .flatMap((name) => grantsOf(stored, name))
        // A grant without a holder revokes the earlier ones.
        .flatMap(({ name, holder, signed }) => (holder === '' || owners.get(holder) === name ? signed : []));
      const acceptance = acceptanceText(options.clusterName);
      return [...grants, ...deployKeys(options.configDir).map((key) => signText(acceptance, key))];
    },
    log: warn,
  });
  stops.push(
    () => sync.stop(),
    records.onChange(() => sync.sendGrants()),
  );
  return sync;
}

export function serveSync(sync: Sync, { options, records }: AgentNode): Served {
  const greet = (name: string | null): Greeting => {
    const [holder, ...others] = name === null ? [] : keysOf(grantRecords.all(records), name);
    return {
      cluster: options.clusterName,
      ...precedingGreeting(signingKeyTypes),
      ...(holder && others.length === 0 && { signer: fingerprintOf(holder) }),
    };
  };
  return {
    routes: syncRoutes(sync, greet),
    streams: [syncStream(sync)],
    metrics: () => syncMetrics(sync.summary, Date.now()),
    onChange: (listener) => sync.onChange(listener),
  };
}

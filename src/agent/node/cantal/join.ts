import { startDiscovery } from '../../../cluster/discovery.ts';
import { timingOf } from '../../../cluster/network-timing.ts';
import { type Cluster, startCluster } from '../../../cluster/shell.ts';
import type { Identity } from '../../../features/access/identity.ts';
import type { Stops } from '../../daemon.ts';
import type { CantalPartOptions, ClusterPartOptions } from './options.ts';

export async function joinCluster(
  { name: clusterName, datacenter, join: targets, network, storageDir, allowMinority, election }: ClusterPartOptions,
  own: Pick<Identity, 'id' | 'hostname' | 'name' | 'keys'> & Pick<CantalPartOptions, 'host' | 'advertise' | 'port'>,
  { stops, warn }: Pick<Stops, 'stops' | 'warn'>,
): Promise<Cluster> {
  const { id: machineId, host, port, hostname, name, keys } = own;
  const timing = timingOf(network);
  const cluster = await startCluster({
    host,
    advertise: own.advertise,
    port,
    machineId,
    hostname,
    name,
    keys,
    clusterName,
    datacenter,
    storageDir,
    allowMinority,
    join: targets.flatMap((target) => (target.kind === 'address' ? [target.addr] : [])),
    gossip: timing.gossip,
    election: { ...timing.election, ...election },
    log: warn,
  });
  stops.push(() => cluster.stop());
  const discovery = startDiscovery({
    // The cluster itself retries plain addresses while this node is alone.
    targets: targets.filter(({ kind }) => kind !== 'address'),
    addHost: (addr) => cluster.addHost(addr),
    hasPeers: () => cluster.members().some(({ liveness }) => liveness === 'alive'),
    log: warn,
  });
  stops.push(() => discovery.stop());
  return cluster;
}

// Makes sure that a lost host is off before its volumes continue elsewhere. The scheduler refuses that otherwise.
import { Option } from 'commander';
import type { AppsState } from '../../apps/model/state.ts';
import { readinessAt } from '../../apps/router/readiness.ts';
import { unfencedHosts } from '../../apps/storage/model/writers.ts';
import { callOrNull } from '../../client/call.ts';
import { type Cluster, type ClusterOptions, connectCluster } from '../../client/cluster.ts';
import { canAsk, confirm } from '../../terminal/ask.ts';
import { tell } from '../../terminal/tell.ts';
import { clearTextTargets } from '../remote/clusters/file.ts';
import { knownState } from './lost-volumes.ts';

export interface OffOptions extends ClusterOptions {
  readonly hostIsOff?: boolean;
}

const answerMs = 3_000;

export function hostIsOffOption(): Option {
  return new Option('--host-is-off', 'confirm that the lost host of the volume is switched off; --yes does not');
}

/** Returns `off` for an action that continues these volumes, or rejects. */
export async function confirmedHosts(
  cluster: Cluster,
  app: string,
  names: readonly string[],
  options: OffOptions,
): Promise<readonly string[]> {
  const hosts = unfencedHosts((await knownState(cluster))?.apps[app], names);
  for (const host of hosts) await confirmOff(cluster, host, options);
  return hosts;
}

/** The other hosts cannot tell a host that is off from one that is cut off, but this machine may still reach it. */
export async function confirmOff(cluster: Cluster, host: string, options: OffOptions): Promise<void> {
  const state = await knownState(cluster);
  const place = state && (await answeringAt(cluster, state, host, options));
  if (place)
    throw new Error(
      `nothing was changed: ${host} still answers at ${place}, so it may accept writes that its volumes would lack elsewhere.\nTo lose nothing, let it reach the other hosts again: check its network, and "systemctl status stellwerk-agent" there. Otherwise switch it off, and repeat this command.`,
    );
  if (options.hostIsOff) return;
  const danger = `${host} does not answer, but it may only be cut off, and still accept writes.`;
  if (!canAsk()) throw new Error(`nothing was changed: ${danger} Switch it off, and then add --host-is-off.`);
  tell(`${danger} Switch it off, for example in the console of your provider.`);
  await confirm(`Is ${host} switched off?`);
}

/** The address of a host is often private, so the targets of the cluster are asked as well. */
async function answeringAt(
  cluster: Cluster,
  { hosts, removed }: AppsState,
  host: string,
  options: ClusterOptions,
): Promise<string | null> {
  const { id, address, router } = hosts[host] ?? removed?.[host] ?? {};
  // A replacement may have got its address.
  const isTaken = Object.entries(hosts).some(([name, each]) => name !== host && each.address === address);
  if (address && router !== undefined && !isTaken && (await readinessAt(address, router, answerMs)) !== 'down')
    return address;
  const others = id === undefined ? [] : cluster.targets().slice(1);
  const ids = await Promise.all(others.map((target) => idAt(target, options).catch(() => null)));
  return others[ids.indexOf(id ?? '')] ?? null;
}

async function idAt(target: string, { to: _to, ...options }: ClusterOptions): Promise<string | null> {
  const other = await connectCluster({ ...options, clearTextTargets: clearTextTargets() }, [target]);
  try {
    return (await callOrNull(other, 'GET /v1/overview', { query: { brief: true } }))?.self ?? null;
  } finally {
    other.close();
  }
}

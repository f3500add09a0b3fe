// Adds to the scheduler's forecast what only other parts know: the ages of copies and backups, and the ways of visitors.

import type { BackupsView } from '../../features/backups/model/api.ts';
import type { IngressView } from '../../features/ingress/api.ts';
import { staysInDns, takersOf } from '../../features/ingress/leaving.ts';
import type { AppView } from '../model/api.ts';
import type { Forecast, VolumeForecast } from './api.ts';

export interface Surroundings {
  readonly apps: readonly AppView[];
  /** Undefined, like `ingress`: the agent has not told. */
  readonly backups: Pick<BackupsView, 'tasks'> | undefined;
  readonly ingress: IngressView | undefined;
}

export interface VolumeOutlook extends VolumeForecast {
  /** The standby and the last backup have all writes up to these times. Null: there is none. */
  readonly standby: { readonly site: string; readonly upTo: number } | null;
  readonly backupUpTo: number | null;
  /** The other host that has all commits. */
  readonly receiver?: string;
}

export interface Visitors {
  /** Null: that depends on how they reach the routers, which the cluster does not control. */
  readonly remain: boolean | null;
  /** The other routers that are ready. */
  readonly routers: readonly string[];
  /** The floating addresses of the host, with the routers that can take each. */
  readonly addresses: readonly { readonly address: string; readonly takers: readonly string[] }[];
  /** The longest TTL in seconds. Null: the cluster keeps no DNS records. */
  readonly dnsTtl: number | null;
  /** No other ready router has an address that can replace those of the host in these records. */
  readonly staysInDns: boolean;
}

export interface Outlook extends Forecast {
  readonly volumes: readonly VolumeOutlook[];
  /** Null: the host has none. */
  readonly visitors: Visitors | null;
}

export function outlookOf(forecast: Forecast, { apps, backups, ingress }: Surroundings): Outlook {
  const volumes = forecast.volumes.map((volume): VolumeOutlook => {
    const { storage, standby } = apps.find(({ name }) => name === volume.app) ?? {};
    // The facts of the scheduler do not follow a copy while its volume has no writes.
    const { copies: known = [], durability } = storage?.find(({ name }) => name === volume.name) ?? {};
    const copies = volume.copies.map(({ host, upTo }) => ({
      host,
      upTo: Math.max(upTo, known.find((each) => each.host === host)?.upTo ?? 0),
    }));
    const upTo = standby?.volumes.find(({ name }) => name === volume.name)?.upTo;
    return {
      ...volume,
      copies: copies.sort((a, b) => b.upTo - a.upTo),
      standby: standby && upTo ? { site: standby.site, upTo } : null,
      ...(durability?.state === 'synchronous' && durability.receiver && { receiver: durability.receiver }),
      backupUpTo: backups?.tasks[`${volume.app}/${volume.name}`]?.last?.atMs ?? null,
    };
  });
  const gaps = [
    ...forecast.gaps,
    ...(backups === undefined && volumes.length > 0 ? ['The agent has not told which backups exist.'] : []),
    ...(ingress === undefined ? ['The agent has not told how visitors reach the routers.'] : []),
  ];
  return { ...forecast, volumes, visitors: ingress ? visitorsOf(forecast, ingress) : null, gaps };
}

function visitorsOf({ host, event, majority }: Forecast, view: IngressView): Visitors | null {
  const own = view.routers.find(({ hostname }) => hostname === host);
  if (own === undefined || view.domains.length === 0) return null;
  const ready = view.routers.filter((each) => each !== own && each.readiness === 'ready');
  const takers = (address: string): readonly string[] =>
    takersOf(address, own, ready).flatMap(({ hostname, floating }) => (floating === null ? [] : hostname));
  const isHeld = (address: string): boolean =>
    own.holds?.includes(address) ?? !ready.some(({ holds }) => holds?.includes(address));
  const addresses = view.addresses.filter(isHeld).map((address) => ({ address, takers: takers(address) }));
  const dnsTtl = view.providers.length === 0 ? null : Math.max(...view.providers.map(({ ttl }) => ttl));
  const stays = dnsTtl !== null && staysInDns(own, ready);
  // Only a leader changes DNS.
  const isStuck =
    stays ||
    addresses.some((each) => each.takers.length === 0) ||
    (dnsTtl !== null && event === 'loss' && !majority.remains);
  const isManaged = view.addresses.length > 0 || dnsTtl !== null;
  const remain = ready.length === 0 || isStuck ? false : isManaged ? true : null;
  return { remain, routers: ready.map(({ hostname }) => hostname), addresses, dnsTtl, staysInDns: stays };
}

/** Whether the cluster gets over the loss by itself. A failover may still lose the last writes. */
export function survives({ majority, processes, volumes, copies, visitors, standbys }: Outlook): boolean {
  return (
    majority.remains &&
    visitors?.remain !== false &&
    processes.every(({ missing }) => missing === 0) &&
    volumes.every(({ to }) => to !== null) &&
    copies.every(({ isLast }) => !isLast) &&
    Object.keys(standbys).length === 0
  );
}

/** Whether a drain would end with an empty host. */
export function empties(
  outlook: Outlook,
  { stopRest, keepVolumes }: Record<'stopRest' | 'keepVolumes', boolean>,
): boolean {
  const { host, processes, openRuns, copies, visitors } = outlook;
  const isManaged = visitors !== null && (visitors.addresses.length > 0 || visitors.dnsTtl !== null);
  return (
    (stopRest || (openRuns.length === 0 && processes.every(({ hosts }) => !hosts.includes(host)))) &&
    (keepVolumes || copies.every(({ to }) => to !== null)) &&
    !(isManaged && visitors.remain === false)
  );
}

// What the view of an app says about the instances that this host cannot reach.
import { advice, adviceText, stellwerk } from '../../base/advice.ts';
import type { PathsStatus } from '../../lithos/paths/api.ts';
import type { AppState, AppsState } from '../model/state.ts';
import { wayTo } from '../model/ways.ts';

export interface Reach {
  readonly hostname: string;
  /** The hosts that are down while no leader corrects the schedule. */
  readonly lost: readonly string[];
  /** This host has known no leader for the length of a lease. */
  readonly lacksLeases?: boolean;
  /** The addresses of the hosts whose doors do not answer the tree. */
  readonly unreachable: readonly string[];
}

/** The scheduler counts these instances as ready, because their own hosts check them. */
export function reachWarnings(
  state: AppsState,
  app: AppState,
  { hostname, lost, unreachable }: Reach,
): readonly string[] {
  if (unreachable.length === 0) return [];
  const isCutOff = (host: string): boolean =>
    !lost.includes(host) && unreachable.includes(wayTo(state, hostname, host)?.address ?? '');
  return Object.keys(app.processes).flatMap((name) => {
    const ready = Object.values(app.instances).filter((each) => each.process === name && each.ready && each.port);
    const hosts = [...new Set(ready.map(({ host }) => host))].sort();
    const cutOff = hosts.filter(isCutOff);
    if (cutOff.length === 0) return [];
    const effect = cutOff.length < hosts.length ? 'uses the other instances' : 'cannot serve it';
    return adviceText(
      advice`${hostname} cannot connect to ${app.name}/${name} on ${cutOff.join(', ')}, and ${effect}. A firewall or the network blocks the path; see ${stellwerk('status')}`,
    );
  });
}

/** Whether the router or the containers of this host fail to reach an instance of the app. */
export function hasBrokenPath(
  state: AppsState,
  app: AppState,
  hostname: string,
  { blocked, unreachable = [] }: Partial<PathsStatus> = {},
): boolean {
  const hosts = Object.values(app.instances).flatMap(({ host, lost }) => (lost ? [] : host));
  return (
    blocked?.paths.some((path) => path === 'router' || (path === 'door' && hosts.includes(hostname))) ||
    hosts.some((host) => unreachable.includes(wayTo(state, hostname, host)?.address ?? ''))
  );
}

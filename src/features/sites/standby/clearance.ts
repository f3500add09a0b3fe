// After a boot, the standby may have taken an app over. Its programs with volumes wait for that news, and DNS allows for it.

import { domainsOf, type RouterRole } from '../../../apps/model/sites.ts';
import type { StandbysView } from '../../../apps/model/standby-view.ts';
import type { AppsState } from '../../../apps/model/state.ts';
import type { Stance } from '../../ingress/dns/plan.ts';
import { pairsOf } from './report.ts';

/** Whether the leader has heard the other site of each pair or has waited long enough, and the schedule shows the result. */
export function isCleared(state: AppsState | null, view: StandbysView | null): boolean {
  return pairsOf(state).every(({ name, standby, instances }) =>
    standby.role === 'active' && !standby.reset
      ? view?.apps[name]?.role === 'active' && view.apps[name].isUndisputed
      : Object.values(instances).every(({ stopping }) => stopping !== undefined),
  );
}

/** Whether this site belongs in the DNS records of a name. */
export function stanceOf(role: RouterRole | null, state: AppsState | null, name: string, isSure: boolean): Stance {
  if (role !== null && Object.hasOwn(role.sites, name) && role.sites[name]?.standby) return 'withdrawn';
  // Only its release tells a standby which names it has.
  const isUnknown = !name.startsWith('*') && !Object.hasOwn(role?.sites ?? {}, name);
  if (
    isUnknown &&
    pairsOf(state).some(
      ({ standby, release }) => standby.role === 'standby' && (release === undefined || standby.lacks !== undefined),
    )
  )
    return 'unknown';
  const doubted = pairsOf(state).filter(({ standby }) => !isSure || standby.recovered);
  const apps = doubted.filter((app) => domainsOf(role, app.name).includes(name));
  if (apps.length === 0) return 'serving';
  return apps.some(({ standby }) => standby.recovered) ? 'unsure' : 'unconfirmed';
}

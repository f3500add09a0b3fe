// The key `standby` in a deployment.

import type { AppView } from '../model/api.ts';
import type { StandbyWish } from '../model/standby.ts';
import { sendAction } from './cluster/requests.ts';
import type { Session } from './session.ts';

/** Empty for an app that neither has nor gets a standby. */
export function standbyWish(site: string | null, view: AppView | null): StandbyWish {
  if (site !== null) return { standby: site };
  return view?.standby ? { standby: false } : {};
}

export function standbyDoubts(app: string, wish: StandbyWish, view: AppView | null): readonly string[] {
  const { site, role } = view?.standby ?? {};
  if (role !== 'active' || standbyChanges(wish, view).length === 0) return [];
  const change = wish.standby ? `names the standby ${wish.standby}` : 'has no key standby';
  return [`stellwerk.yaml ${change}, so ${site} no longer keeps ${app} ready. To keep it, write:  standby: ${site}`];
}

/** The standby is not part of a release, so the comparison of two releases omits it. */
export function standbyChanges({ standby: wish }: StandbyWish, view: AppView | null): readonly string[] {
  const { site, here } = view?.standby ?? {};
  // After a switch, the key may name this site.
  return wish === undefined || wish === site || wish === here ? [] : [`standby: ${site ?? 'none'} → ${wish || 'none'}`];
}

/** An unchanged release causes no deployment that could carry the wish. */
export async function applyStandby(
  { app, cluster, report }: Session,
  { standby }: StandbyWish,
  view: AppView,
): Promise<void> {
  if (standby === undefined || standby === view.standby?.site) return;
  const { note } = await sendAction(cluster, app, { action: 'standby', standby });
  if (note !== undefined) report.note(note);
}

export function noteStandby({ app, report }: Session, { standby }: StandbyWish, before: AppView | null): void {
  if (standby && !before?.standby)
    report.note(`${standby} is now asked to be the standby. To see whether it is ready:  stellwerk status ${app}`);
}

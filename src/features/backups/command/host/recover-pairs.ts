// The apps of a recovered cluster that have a standby. It may have taken them over since the backup.

import { sendAction } from '../../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../../apps/model/api.ts';
import { recoveredText } from '../../../../apps/model/standby-view.ts';
import { appsOf } from '../../../../apps/model/state.ts';
import { splitAddr } from '../../../../base/address.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { stateOf } from '../restore.ts';

/** The new host needs an election first. */
const leaderMs = 60_000;

/** Call it before their images return, without which nothing starts. */
export async function holdPairedApps(cluster: Cluster, backup: string): Promise<void> {
  for (const { name, standby, ended_pairs: ended } of appsOf(await stateOf(cluster)))
    if (standby?.role === 'active' || ended !== undefined)
      await sendAction(cluster, name, { action: 'recovered', backup }, leaderMs);
}

/** A standby refuses a restore, and gets its volumes from the other site. */
export async function isStandby(cluster: Cluster, app: string): Promise<boolean> {
  return (await stateOf(cluster))?.apps[app]?.standby?.role === 'standby';
}

/** Null: no pair keeps the app stopped. `addr` is that of the recovered host; a drill, which has no links, gives none. */
export function pairedText({ name, standby }: AppView, addr: string | undefined): string | null {
  const host = splitAddr(addr ?? '')?.host;
  if (standby?.recovered && host === undefined)
    return `${name} is stopped in this backup. To start it: stellwerk apps start ${name}`;
  if (standby?.recovered) return (standby.isHeard && standby.lack) || recoveredText(name, standby.site, false, host);
  if (standby?.role !== 'standby') return null;
  const join = `If this site has a new address, run: stellwerk sites join ${host} --to ${standby.site}`;
  return `This site is the standby of ${name}, for ${standby.site}.${standby.isHeard || host === undefined ? '' : ` ${join}`}`;
}

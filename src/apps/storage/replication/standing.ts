// After a boot, the disk of a holder may be an earlier one. Its programs wait until its copies have accepted its files.
import type { StoredFacts } from '../../host/facts.ts';
import { type AppsState, appsOf, identityOf } from '../../model/state.ts';
import { isHeld } from '../claims.ts';
import type { Order } from './orders.ts';
import { identityAt } from './plan.ts';

/** What the target of an order has said about the offered files. `ahead`: its copy has writes that they lack. */
export type Verdict = 'accepted' | 'ahead';

export interface Asked {
  readonly order: Order;
  readonly verdict: Verdict | undefined;
}

/** A copy that does not answer must not keep a database down. If it is ahead, it stays as diverged data. */
export const verdictMs = 20_000;

/** Whether the programs that the state has on this host may start. */
export function mayStart(state: AppsState, hostId: string, asked: readonly Asked[], waitedMs: number): boolean {
  const isOverdue = waitedMs >= verdictMs;
  const isSettled = ({ order, verdict }: Asked): boolean =>
    verdict === 'ahead'
      ? order.volumes.every(({ volume }) => isWithheld(state, volume))
      : verdict === 'accepted' || isOverdue || !!order.move || state.hosts[order.target]?.lost !== undefined;
  return asked.every(isSettled) && (isOverdue || !takesOver(state, hostId));
}

function isWithheld(state: AppsState, volume: string): boolean {
  const [app = '', name = ''] = volume.split('/');
  const [found, identity] = [state.apps[app], identityAt(state, volume)];
  return found !== undefined && identity?.ahead !== undefined && !isHeld(found, name, identity.host);
}

/** A machine that replaces a host has the instances of that name a moment before it is ordered to send their volumes. */
function takesOver(state: AppsState, hostId: string): boolean {
  return appsOf(state).some((app) =>
    Object.keys(app.volumes).some((name) => {
      const { host = '', host_id: id = hostId, lost } = identityOf(app, name) ?? {};
      return state.hosts[host]?.id === hostId && id !== hostId && !lost;
    }),
  );
}

/** Once its programs have started, the folder may have writes of its own, and the copy is set aside instead. */
export function verdictsOn(volume: string, asked: readonly Asked[]): StoredFacts['verdicts'] {
  const given = asked.flatMap(({ order, verdict }) => {
    const own = order.volumes.find((each) => each.volume === volume);
    return own && verdict && order.isUnused ? { ...own, target: order.target, verdict } : [];
  });
  const [first] = given;
  const copies = Object.fromEntries(given.map(({ target, verdict }) => [target, verdict]));
  return first && { generation: first.generation, copies };
}

// After a boot, the disk of a holder may be an earlier one. Its programs wait until its copies have accepted its files.
import type { StoredFacts } from '../../model/host-facts.ts';
import { type AppsState, appsOf, identityOf } from '../../model/state.ts';
import { isHeld } from '../claims.ts';
import type { KeeperList } from '../model/keeper-api.ts';
import type { Order } from './orders.ts';
import { dueOrders, identityAt } from './plan.ts';

/** What the target of an order has said about the offered files. `ahead`: its copy has writes that they lack. */
export type Verdict = 'accepted' | 'ahead';

export interface Asked {
  readonly order: Order;
  readonly verdict: Verdict | undefined;
}

/** A copy that does not answer must not keep a database down. If it is ahead, it stays as diverged data. */
export const verdictMs = 20_000;
/** Nor must a keeper that fails. A busy host needs much longer than `verdictMs` until it can ask. */
export const preparationMs = 120_000;

/** Whether the programs that the state has on this host may start. */
export function mayStart(state: AppsState, asked: readonly Asked[], waitedMs: number): boolean {
  const isOverdue = waitedMs >= verdictMs;
  const isSettled = ({ order, verdict }: Asked): boolean =>
    verdict === 'ahead'
      ? order.volumes.every(({ volume }) => isWithheld(state, volume))
      : verdict === 'accepted' || isOverdue || !needsVerdict(state, order);
  return asked.every(isSettled);
}

function needsVerdict(state: AppsState, { move, target }: Order): boolean {
  return move === undefined && state.hosts[target]?.lost === undefined;
}

function isWithheld(state: AppsState, volume: string): boolean {
  const [app = '', name = ''] = volume.split('/');
  const [found, identity] = [state.apps[app], identityAt(state, volume)];
  return found !== undefined && identity?.ahead !== undefined && !isHeld(found, name, identity.host);
}

/** Whether this host knows which copies to ask, and can offer them its files. `list` is null until its keeper answers. */
export function canAsk(state: AppsState, hostId: string, list: KeeperList | null): boolean {
  const isKnown = Object.values(state.hosts).some(({ id }) => id === hostId);
  const lacksKeeper = list === null && dueOrders(state, hostId).some((order) => needsVerdict(state, order));
  return isKnown && !lacksKeeper && !takesOver(state, hostId, list);
}

/** A machine that replaces a host gets its volumes only after it has reported them. Until then they count as missing. */
function takesOver(state: AppsState, hostId: string, list: KeeperList | null): boolean {
  return appsOf(state).some((app) =>
    Object.keys(app.volumes).some((name) => {
      const { host = '', host_id: holder = hostId, id, lost, copies } = identityOf(app, name) ?? {};
      const mayHave = list === null || list.volumes[`${app.name}/${name}`]?.live?.identity?.id === id;
      const isAwaited = (lost ?? 'missing') === 'missing' && mayHave && (copies ?? app.standby) !== undefined;
      return state.hosts[host]?.id === hostId && holder !== hostId && isAwaited;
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

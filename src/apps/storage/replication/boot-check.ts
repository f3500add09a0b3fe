// After a boot, the disk of a holder may be an earlier one. Its programs wait until a copy has accepted its
// files, or the schedule has witnessed them.
import type { Verdicts } from '../../model/host-facts.ts';
import { includes, type Lineage } from '../../model/lineage.ts';
import { type AppsState, appsOf, identityOf } from '../../model/state.ts';
import { isHeld } from '../claims.ts';
import type { KeeperList, KeptVolume } from '../model/keeper-api.ts';
import { isDoubted, type Order } from './orders.ts';
import { dueOrders, identityAt } from './plan.ts';

/** What the target of an order has said about the offered files. `ahead`: its copy has writes that they lack. */
export type Verdict = 'accepted' | 'ahead';

export interface Asked {
  readonly order: Order;
  readonly verdict: Verdict | undefined;
}

/** What a host knows about its files. */
export interface Inquiry {
  readonly asked: readonly Asked[];
  /** Null: its keeper does not answer. */
  readonly list: Pick<KeeperList, 'volumes'> | null;
  /** For how long the copies have had the chance to answer. */
  readonly waitedMs: number;
}

/** After this time, only the volumes that nothing confirms wait for a silent copy. */
export const verdictMs = 20_000;
/** A busy host needs much longer than `verdictMs` until it can ask. */
export const preparationMs = 120_000;

/** Whether the programs that the state has on this host may start. */
export function mayStart(state: AppsState, inquiry: Inquiry): boolean {
  const isCleared = (volume: string): boolean =>
    isWithheld(state, volume) || filesOf(state, volume, inquiry) === 'checked';
  return inquiry.asked.every((each) =>
    each.verdict === 'ahead'
      ? each.order.volumes.every(({ volume }) => isWithheld(state, volume))
      : !isAwaited(state, each, inquiry) && each.order.volumes.every(({ volume }) => isCleared(volume)),
  );
}

function isAwaited(state: AppsState, { order, verdict }: Asked, { waitedMs }: Inquiry): boolean {
  return verdict === undefined && waitedMs < verdictMs && needsVerdict(state, order);
}

/** A host that has no copy yet accepts any files, and has no writes that are worth a wait. */
function filesOf(state: AppsState, volume: string, inquiry: Inquiry): Verdicts['files'] {
  const { copies = {}, witness, generation } = identityAt(state, volume) ?? {};
  const able = askedAbout(volume, inquiry.asked).filter(({ order }) => (copies[order.target] ?? 'new') !== 'new');
  const kept = inquiry.list?.volumes[volume];
  const last = kept && historyOf(kept);
  const isWitnessed = witness && last && last.generation === generation && includes(last, witness);
  const isSingle = Object.keys(state.hosts).length === 1;
  if (isSingle || able.length === 0 || isWitnessed || able.some(({ verdict }) => verdict === 'accepted'))
    return 'checked';
  return able.some((each) => isAwaited(state, each, inquiry)) ? undefined : 'unchecked';
}

function askedAbout(volume: string, asked: readonly Asked[]): readonly Asked[] {
  return asked.filter(({ order }) => order.volumes.some((each) => each.volume === volume));
}

/** The lineage of the last snapshot that this host has taken of its folder. */
export function historyOf({ live, snapshots }: KeptVolume): (Lineage & { readonly generation: number }) | undefined {
  const { volume, lineage, receivedAtMs } = snapshots.find(({ id }) => id === live?.last) ?? {};
  return volume && lineage && receivedAtMs === undefined ? { generation: volume.generation, ...lineage } : undefined;
}

function needsVerdict(state: AppsState, { move, target }: Order): boolean {
  return move === undefined && state.hosts[target]?.lost === undefined;
}

function isWithheld(state: AppsState, volume: string): boolean {
  const [app = '', name = ''] = volume.split('/');
  const [found, identity] = [state.apps[app], identityAt(state, volume)];
  if (found === undefined || identity === undefined) return false;
  return (isDoubted(identity) || identity.unmounted === true) && !isHeld(found, name, identity.host);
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
      const isExpected = (lost ?? 'missing') === 'missing' && mayHave && (copies ?? app.standby) !== undefined;
      return state.hosts[host]?.id === hostId && holder !== hostId && isExpected;
    }),
  );
}

/**
 * Once its programs have started, the folder may have writes of its own, and the copy is set aside instead. A state that
 * no leader has confirmed may be from the earlier disk, so it says nothing about the files.
 */
export function verdictsOn(
  state: AppsState | null,
  volume: string,
  inquiry: Inquiry & { readonly isBooting: boolean; readonly isConfirmed: boolean },
): Verdicts | undefined {
  const { generation } = inquiry.list?.volumes[volume]?.live?.identity ?? {};
  if (generation === undefined || !(inquiry.isBooting || isDoubted(identityAt(state, volume)))) return undefined;
  const asked = askedAbout(volume, inquiry.asked);
  const copies = Object.fromEntries(asked.flatMap(({ order, verdict }) => (verdict ? [[order.target, verdict]] : [])));
  const isDecidable = state !== null && inquiry.isConfirmed && asked.length > 0;
  return { generation, copies, files: isDecidable ? filesOf(state, volume, inquiry) : undefined };
}

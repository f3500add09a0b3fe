// Decides what the keeper of a host does for the scheduler's orders.

import { adviceText, stellwerk } from '../../base/advice.ts';
import type { StoredFacts } from '../model/host-facts.ts';
import { type AppState, type AppsState, volumesOf } from '../model/state.ts';
import type { OrderedHost, VolumeOrder } from '../model/volume-orders.ts';
import type { KeeperList, KeptVolume, Scope, Snapshot } from './model/keeper-api.ts';
import { removedSnapshots } from './pool/scope.ts';

export interface OwnOrder {
  readonly app: AppState;
  readonly order: VolumeOrder;
  readonly entry: OrderedHost;
}

/** `volume` and `to` are `APP/VOLUME`. */
export type OrderStep = { readonly volume: string } & (
  | { readonly call: 'rename'; readonly to: string; readonly scope: Scope }
  | { readonly call: 'remove' | 'unremove'; readonly scope: Scope }
  | { readonly call: 'discard'; readonly snapshot: string }
);

/** An order that contradicts the present volumes could destroy data. */
function isObsolete({ identities, wipe }: AppState, { kind, id, volume, awaits }: VolumeOrder): boolean {
  if (kind === 'discard') return false;
  if (kind === 'remove') return Object.values(identities).some((each) => each.id === id);
  const present = identities[volume];
  return wipe === true || (present === undefined ? awaits === undefined : present.id !== id);
}

/** The orders that this host has not carried out, oldest first. */
export function ownOrders(state: AppsState | null, hostId: string): readonly OwnOrder[] {
  return Object.values(state?.apps ?? {}).flatMap((app) =>
    (app.orders ?? []).flatMap((order) => {
      const entry = order.hosts[hostId];
      return entry === undefined || isObsolete(app, order) ? [] : [{ app, order, entry }];
    }),
  );
}

/** An instance that is still in the schedule could start again, and would get an empty folder under the former name. */
export function mustWait({ app, order }: OwnOrder): boolean {
  const isFormer = (name: string): boolean => Object.hasOwn(order.names, name) && !Object.hasOwn(app.volumes, name);
  const instances = Object.values(app.instances).filter(({ host }) => isOrdered(order, host));
  return order.pending !== undefined || instances.some((each) => !each.lost && volumesOf(app, each).some(isFormer));
}

function isOrdered({ hosts, kind }: VolumeOrder, host: string): boolean {
  return kind !== 'discard' && Object.values(hosts).some(({ name }) => name === host);
}

/** The calls for the keeper, or the reason to refuse the order. */
export function stepsOf({ app, order }: OwnOrder, { volumes }: Pick<KeeperList, 'volumes'>): OrderStep[] | string {
  const { kind, id, snapshot = '' } = order;
  const titleOf = (name: string): string => `${app.name}/${name}`;
  if (kind === 'discard') {
    const steps: OrderStep[] = [];
    // The volume may have got another name since.
    for (const [volume, { snapshots }] of Object.entries(volumes)) {
      if (!volume.startsWith(titleOf('')) || !snapshots.some((each) => each.id === snapshot)) continue;
      const identity = app.identities[volume.slice(app.name.length + 1)];
      if (identity?.snapshot === snapshot) return 'that snapshot is being restored';
      if (identity?.lost || identity?.away) return `${volume} is lost, so its snapshots may be all that is left`;
      steps.push({ call: 'discard', volume, snapshot });
    }
    return steps;
  }
  const known = [app.identities, app.orders, id === undefined ? {} : app.removals].flatMap((each) =>
    Object.values<{ id?: string }>(each ?? {}),
  );
  const others = [...new Set(known.flatMap((each) => (each.id === undefined || each.id === id ? [] : each.id)))];
  const to = titleOf(order.volume);
  // A removal completes a missed rename, so that all hosts list the data under the last name. That name must be free.
  const folders = Object.keys(order.names).filter((name) => volumes[titleOf(name)]?.live);
  const isTaken = Object.hasOwn(app.volumes, order.volume) || folders.length > 1;
  const stray = kind === 'unremove' ? strayName({ app, order }, volumes) : undefined;
  // Under that name, only the id tells what belongs to this volume.
  const names = stray === undefined ? order.names : { ...order.names, [stray]: 0 };
  const steps = Object.entries(names).flatMap(([name, untilMs]): OrderStep[] => {
    const [volume, scope] = [titleOf(name), { ...(id !== undefined && { id }), others, untilMs: Math.floor(untilMs) }];
    if (kind === 'remove' && (volume === to || isTaken)) return [{ call: 'remove', volume, scope }];
    const back: OrderStep[] = kind === 'unremove' ? [{ call: 'unremove', volume, scope }] : [];
    return volume === to ? back : [...back, { call: 'rename', volume, to, scope }];
  });
  return [...steps.filter(({ call }) => call !== 'remove'), ...steps.filter(({ call }) => call === 'remove')];
}

/**
 * A host that has missed a rename removes the volume under its former name if the last one is taken. Returns that name,
 * unless the host has data of the volume under a name of the order.
 */
function strayName({ app, order }: Omit<OwnOrder, 'entry'>, volumes: KeeperList['volumes']): string | undefined {
  const { id } = order;
  if (id === undefined) return undefined;
  const found = Object.entries(volumes).flatMap(([title, { live, snapshots }]) => {
    const [owner, name = ''] = title.split('/');
    const records = owner === app.name ? [live?.identity, ...snapshots.map(({ volume }) => volume)] : [];
    return records.flatMap((record) => (record?.id === id ? { name, generation: record.generation } : []));
  });
  if (found.some(({ name }) => Object.hasOwn(order.names, name))) return undefined;
  const free = found.filter(({ name }) => app.identities[name]?.id !== id);
  const name = free.sort((a, b) => b.generation - a.generation)[0]?.name;
  const kept = name === undefined ? undefined : volumes[`${app.name}/${name}`];
  return kept === undefined || mayBeOfAnother(id, kept) ? undefined : name;
}

/** A folder without a record has no known owner, and another removed volume can contain a fetched backup with this id. */
function mayBeOfAnother(id: string, { live, snapshots }: KeptVolume): boolean {
  const removed = removedSnapshots({ id, others: [], untilMs: 0 }, snapshots);
  return live?.identity === null || removed.some(({ volume }) => volume !== null && volume.id !== id);
}

/** Whether the target is about to get its snapshots of one of the volumes in place. It would need a full copy before that. */
export function isPremature(
  state: AppsState | null,
  { target, volumes }: { readonly target: string; readonly volumes: readonly { readonly id: string }[] },
): boolean {
  return ownOrders(state, state?.hosts[target]?.id ?? '').some(
    ({ order, entry }) => !entry.silent && entry.failure === undefined && volumes.some(({ id }) => id === order.id),
  );
}

export function lastRemovalOf(snapshots: readonly Snapshot[]): StoredFacts['removed'] {
  const at = Math.max(0, ...snapshots.map(({ removedAtMs = 0 }) => removedAtMs));
  const last = snapshots.findLast(({ removedAtMs, volume }) => removedAtMs === at && volume !== null);
  return at === 0 ? undefined : { at, ...last?.volume };
}

/** What `stellwerk status` says about a refusal. */
export function orderProblem({ app, order, entry }: OwnOrder): string | null {
  if (entry.failure === undefined) return null;
  const title = `${app.name}/${order.volume}`;
  const former = Object.keys(app.renamed ?? {}).find((name) => app.renamed?.[name] === order.volume);
  const [what, command] = (
    {
      rename: [
        'has not got its new name',
        former && stellwerk('volumes', 'rename', `${app.name}/${former}`, order.volume),
      ],
      remove: ['is not removed', !Object.hasOwn(app.volumes, order.volume) && stellwerk('volumes', 'remove', title)],
      unremove: ['is not brought back', stellwerk('volumes', 'remove', title, '--undo')],
      discard: [
        `keeps the snapshot ${order.snapshot}`,
        stellwerk('volumes', 'remove', title, '--snapshot', `${order.snapshot}`),
      ],
    } as const
  )[order.kind];
  const retry = command ? `to try again: ${adviceText(command)}` : 'to try again, restart the agent of this host';
  return `the volume ${title} ${what} on this host: ${entry.failure}${entry.busy ? '' : `; ${retry}`}`;
}

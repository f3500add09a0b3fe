// Decides what a host sends to the standby of an app, and what it accepts and drops as a standby.

import { groupBy } from '../../../base/group-by.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { targetOf } from '../../model/standby.ts';
import type { AppsState } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import { isHeld, ownIdentities } from '../claims.ts';
import { forkPointOf, isInGap } from '../model/diverged.ts';
import type { KeptVolume, RetireRequest, Snapshot } from '../model/keeper-api.ts';
import { type Cleanup, isOfferedTo, type Order } from './orders.ts';

/** Volumes go together if they have one holder and one receiver. */
export function standbyOrders(state: AppsState | null, hostId: string): readonly Order[] {
  const parts = ownIdentities(state, hostId).flatMap(({ app, volume: name, identity }) => {
    const { standby } = app;
    const paired = standby?.role === 'active' ? ownEntry(standby.volumes, name) : undefined;
    const { id, generation, claim, obstacle, host } = identity;
    // The standby accepts a generation only when it has heard of it.
    if (!standby || paired?.host === undefined || paired.id !== id || paired.generation !== generation) return [];
    if (!isOfferedTo(identity, targetOf(standby.site)) || claim || obstacle || standby.recovered) return [];
    const volume = { volume: `${app.name}/${name}`, id, generation, isMissing: !paired.current };
    return [
      {
        app,
        standby,
        volume,
        receiver: paired.host,
        lane: `${app.name} ${paired.host}`,
        isInUse: isHeld(app, name, host),
      },
    ];
  });
  return [...groupBy(parts, ({ lane }) => lane)].flatMap(([lane, all]): readonly Order[] => {
    const [first] = all;
    if (first === undefined) return [];
    const { token = '', phase = 'back' } = first.standby.switching ?? {};
    if (phase === 'stop' && all.some(({ isInUse }) => isInUse)) return [];
    const [target, volumes] = [targetOf(first.standby.site), all.map(({ volume }) => volume)];
    const move = phase === 'back' ? undefined : { token, phase };
    const key = [
      target,
      lane,
      move?.token,
      move?.phase,
      ...volumes.map(({ volume, id, generation }) => `${volume} ${id} ${generation}`),
    ].join(' ');
    const check = phase === 'copy' ? { token, isHurried: false } : undefined;
    return [{ key, target, receiver: first.receiver, volumes, move, check }];
  });
}

/** `volume` is `APP/VOLUME`. Undefined unless this site is the standby of the app, and its programs have ended. */
function standbyOf(state: AppsState | null, volume: string) {
  const [owner = '', name = ''] = volume.split('/');
  const app = ownEntry(state?.apps, owner);
  const standby = app?.standby;
  if (standby?.role !== 'standby' || standby.handed || standby.mark || Object.keys(app?.volumes ?? {}).length > 0)
    return undefined;
  const paired = ownEntry(standby.volumes, name);
  const gaps = [paired?.gap, ownEntry(standby.left, name)?.gap].filter((gap) => gap !== undefined);
  const isGivenUp =
    paired === undefined && (ownEntry(app?.renamed, name) ?? ownEntry(app?.dropped, name)) !== undefined;
  const mates = Object.entries(standby.volumes).flatMap(([other, { group, current }]) =>
    other === name || (group !== undefined && group === paired?.group) ? { volume: `${owner}/${other}`, current } : [],
  );
  return {
    standby,
    paired,
    mates,
    gaps,
    isGivenUp,
    base: ownEntry(standby.bases, name),
    unused: ownEntry(standby.left, name)?.unused,
  };
}

/** In a standby: the volume and those that a takeover must start with it. Otherwise empty. */
export function standbyGroupOf(state: AppsState | null, volume: string): readonly string[] {
  return standbyOf(state, volume)?.mates.map((each) => each.volume) ?? [];
}

/** The identity of a volume that this host is to receive from the other site, which stands in the place of its host. */
export function awaitedFromSite(state: AppsState | null, hostId: string, volume: string): VolumeState | undefined {
  const { standby, paired } = standbyOf(state, volume) ?? {};
  if (!standby || paired?.host === undefined || state?.hosts[paired.host]?.id !== hostId) return undefined;
  const holder = targetOf(standby.site);
  return { id: paired.id, generation: paired.generation, since: standby.since, host: holder, host_id: holder };
}

/** What a host of a standby does with a volume. Undefined: the site is none. */
export function standbyCleanup(
  state: AppsState | null,
  hostId: string,
  volume: string,
  { live, snapshots }: KeptVolume,
): Cleanup | undefined {
  const { standby, mates = [], base, gaps = [], isGivenUp, unused } = standbyOf(state, volume) ?? {};
  if (standby === undefined) return undefined;
  const isReceiver = awaitedFromSite(state, hostId, volume) !== undefined;
  // Until the receiver has the whole group, the former copies are parents of its transfer, and all that a takeover has.
  const isStale = (owner: string): boolean =>
    mates.every(({ current }) => current) &&
    (/^(?:parent|sending) /.test(owner) || (!isReceiver && /^(?:copy \d+|arriving)$/.test(owner)));
  const isBase = base !== undefined && live?.last === base.snapshot && !live.changed;
  const fork = forkPointOf(base ?? { snapshot: 'none', at: standby.since });
  const keep: Omit<RetireRequest, 'generation'> =
    isBase || unused === hostId ? { keepAs: 'move' } : { keepAs: 'diverged', fork };
  return {
    retire: live ? { generation: live.identity?.generation ?? 0, ...keep } : undefined,
    diverged: snapshots.flatMap((each) => {
      // The generation proves nothing, because a site that continues from a backup of its state repeats numbers.
      const gap = gaps.find((gap) => isInGap(each, gap));
      return gap === undefined ? [] : { snapshot: each.id, fork: forkPointOf(gap) };
    }),
    release: [...new Set(snapshots.flatMap(({ holds }) => holds))].filter(isStale),
    // The keeper would protect the last copy under a name for ever.
    discard: snapshots.flatMap((each) => (isGivenUp && isPlainCopy(each) && each.holds.length === 0 ? each.id : [])),
  };
}

/** It was received, and nobody has asked for it for another reason. */
export function isPlainCopy({ receivedAtMs, marks }: Snapshot): boolean {
  return receivedAtMs !== undefined && marks.every(({ reason }) => reason === 'copy' || reason === 'timer');
}

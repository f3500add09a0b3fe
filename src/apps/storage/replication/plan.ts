// Decides what a host sends, accepts and drops. `volume` is `APP/VOLUME` throughout.

import { groupBy } from '../../../base/group-by.ts';
import { ownEntry } from '../../../base/own-entry.ts';
import { targetOf } from '../../model/standby.ts';
import { type AppsState, identityOf, storageOf } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import { isHeld, ownIdentities } from '../claims.ts';
import { forkOf } from '../model/diverged.ts';
import type { KeptVolume, Snapshot } from '../model/keeper-api.ts';
import type { Check } from './contract.ts';
import { type Cleanup, isDoubted, isOfferedTo, type Order } from './orders.ts';
import { awaitedFromSite, isPlainCopy, standbyCleanup, standbyOrders } from './standby-plan.ts';

function isSteady({ lost, away, claim, basis }: VolumeState): boolean {
  return !lost && !away && !claim && !basis;
}

/** The target reads its copy while the programs still run. */
export function checkOf({ moving }: VolumeState): Check | undefined {
  return moving?.phase === 'copy' ? { token: moving.token, isHurried: moving.hurried === true } : undefined;
}

/** `isBooting`: the programs with volumes have not started since the boot. */
export function dueOrders(state: AppsState | null, hostId: string, isBooting = false): readonly Order[] {
  return [...hostOrders(state, hostId), ...standbyOrders(state, hostId)].map((order) =>
    isBooting || order.volumes.some(({ volume }) => isDoubted(identityAt(state, volume)))
      ? { ...order, isUnused: true }
      : order,
  );
}

function hostOrders(state: AppsState | null, hostId: string): readonly Order[] {
  const parts = ownIdentities(state, hostId).flatMap(({ app, volume: name, identity }) => {
    const { id, generation, copies = {}, moving, host, claim } = identity;
    if (claim || app.wipe) return [];
    const part = (target: string, move?: Order['move']) => ({
      lane: [app.name, target, move?.token, move?.phase].join(' '),
      target,
      move,
      check: move && checkOf(identity),
      volume: {
        volume: `${app.name}/${name}`,
        id,
        generation,
        isMissing: copies[target] !== 'current',
        // A synchronous receiver has the commits already, and each snapshot lowers their rate.
        isPrompt: move === undefined && identity.log?.state !== 'synchronous',
        isStreamed: move === undefined && identity.log?.state === 'synchronous' && identity.log.host === target,
      },
    });
    const others = Object.keys(copies).flatMap((target) =>
      target === moving?.to || !isOfferedTo(identity, target) ? [] : part(target),
    );
    if (identity.lost || moving === undefined || moving.phase === 'promote') return others;
    const { token, phase, to } = moving;
    const group = Object.keys(app.volumes).filter((each) => identityOf(app, each)?.moving?.token === token);
    const isRunning = phase === 'stop' && group.some((each) => isHeld(app, each, host));
    return isRunning ? others : [...others, part(to, { token, phase })];
  });
  return [...groupBy(parts, ({ lane }) => lane)].flatMap(([lane, [first, ...rest]]) => {
    if (first === undefined) return [];
    const volumes = [first, ...rest].map(({ volume }) => volume);
    const key = [lane, ...volumes.map(({ volume, id, generation }) => `${volume} ${id} ${generation}`)].join(' ');
    return [{ key, target: first.target, volumes, move: first.move, check: first.check }];
  });
}

export function identityAt(state: AppsState | null, volume: string): VolumeState | undefined {
  const [app = '', name = ''] = volume.split('/');
  const found = ownEntry(state?.apps, app);
  return found && !found.wipe && Object.hasOwn(found.volumes, name) ? identityOf(found, name) : undefined;
}

function isTarget(state: AppsState | null, { copies = {}, moving }: VolumeState, hostId: string): boolean {
  return [...Object.keys(copies), moving?.to ?? ''].some((name) => state?.hosts[name]?.id === hostId);
}

/** The identity of a volume that this host is to receive. Its `host_id` is the only host that may send it. */
export function awaitedIdentity(state: AppsState | null, hostId: string, volume: string): VolumeState | undefined {
  const identity = identityAt(state, volume);
  if (identity === undefined) return awaitedFromSite(state, hostId, volume);
  return identity.host_id !== hostId && isTarget(state, identity, hostId) ? identity : undefined;
}

/** The owners of holds. A copy is complete when all its volumes are held under the same time. */
export const holds = {
  copy: (atMs: number) => `copy ${atMs}`,
  arriving: 'arriving',
  /** On the sender: what the target has, and what is on its way there. */
  parent: (target: string) => `parent ${target}`,
  sending: (target: string) => `sending ${target}`,
} as const;

/** Whether it is damaged, and a sound copy of the same generation has arrived since. */
function isRepaired({ damaged, volume, atMs }: Snapshot, snapshots: readonly Snapshot[]): boolean {
  const isSuccessor = (each: Snapshot): boolean =>
    each.volume?.id === volume?.id && each.volume?.generation === volume?.generation && each.atMs >= atMs;
  return !!damaged && snapshots.some((each) => !each.damaged && each.receivedAtMs !== undefined && isSuccessor(each));
}

/** Whether other hosts have all copies that the volume needs. */
export function isSpareFor(state: AppsState | null, hostId: string, volume: string): boolean {
  const identity = identityAt(state, volume);
  if (identity === undefined || !isSteady(identity) || identity.moving) return false;
  const [app = '', name = ''] = volume.split('/');
  const states = Object.values(identity.copies ?? {});
  const settings = state?.apps[app] && storageOf(state.apps[app], name);
  const isReplaced = states.length > 0 ? states.every((each) => each === 'current') : settings?.copies === 0;
  return identity.host_id !== hostId && !isTarget(state, identity, hostId) && isReplaced;
}

/** What a host no longer needs of a volume. It keeps everything while the volume is lost, moving or unknown. */
export function cleanupOf(state: AppsState | null, hostId: string, volume: string, kept: KeptVolume): Cleanup {
  const identity = identityAt(state, volume);
  const nothing = { release: [], discard: [] };
  if (identity === undefined) return standbyCleanup(state, hostId, volume, kept) ?? nothing;
  if (!isSteady(identity) || identity.moving) return nothing;
  const { id, generation, copies = {}, formers = {} } = identity;
  const [app = ''] = volume.split('/');
  const [isHolder, isSpare] = [identity.host_id === hostId, isSpareFor(state, hostId, volume)];

  const site = state?.apps[app]?.standby?.site;
  const targets = isHolder ? [...Object.keys(copies), ...(site === undefined ? [] : [targetOf(site)])] : [];
  const needed = targets.flatMap((target) => [holds.parent(target), holds.sending(target)]);
  const isStale = (owner: string): boolean =>
    /^(?:copy \d+|arriving)$/.test(owner)
      ? isHolder || isSpare
      : /^(?:parent|sending) /.test(owner) && !needed.includes(owner);
  const { live, snapshots } = kept;
  const isRoutine = (each: Snapshot): boolean =>
    isPlainCopy(each) && each.volume?.id === id && each.holds.every(isStale);
  // Earlier generations may have writes that the volume lacks, so they are left to the keeper's rules.
  const isRedundant = (each: Snapshot): boolean =>
    (isSpare && each.volume?.generation === generation) || isRepaired(each, snapshots);
  const isFormer = live?.obstacle === null && live.identity?.id === id && live.identity.generation < generation;
  const former = formers[hostId];
  const keepAs = former === 'replayed' ? 'move' : former && (live?.changed ? 'diverged' : former);
  return {
    retire:
      isFormer && keepAs && !isHolder ? { generation: generation - 1, keepAs, ...forkOf(identity, hostId) } : undefined,
    release: [...new Set(snapshots.flatMap((each) => each.holds))].filter(isStale),
    discard: snapshots.filter((each) => isRoutine(each) && isRedundant(each)).map((each) => each.id),
  };
}

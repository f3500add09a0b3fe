// Decides which offers a receiver accepts, which stream it asks for, and when a copy counts.
import type { AppsState } from '../../../model/state.ts';
import type { KeeperList } from '../../model/keeper-api.ts';
import { replicasOf } from '../../model/replicas.ts';
import type { Contents, Offer, Part } from '../contract.ts';
import { awaitedIdentity, holds } from '../plan.ts';
import { standbyGroupOf } from '../standby-plan.ts';

export interface InboxState {
  /** The last job of each volume. */
  readonly jobs: ReadonlyMap<string, { readonly id: number; readonly ticket: string }>;
  /** The id of the last job. */
  readonly count: number;
  /** By volume: how often the keepers have failed in a row with an incremental stream. */
  readonly failures: ReadonlyMap<string, number>;
}

export const emptyInbox: InboxState = { jobs: new Map(), count: 0, failures: new Map() };

type Kept = KeeperList['volumes'];

export type InboxEvent =
  | { readonly kind: 'offer'; readonly offer: Offer }
  | { readonly kind: 'stream-stored'; readonly volume: string }
  /** One of the keepers has failed with the stream. An interruption does not count. */
  | { readonly kind: 'stream-failed'; readonly volume: string }
  /** The keeper has all parts. `kept` is what it had before. */
  | {
      readonly kind: 'complete';
      readonly contents: Contents;
      readonly kept: Kept;
      readonly schedule: AppsState | null;
    };

export type InboxEffect =
  /** It begins when the jobs that it replaces have been aborted and have ended. */
  | { readonly kind: 'fetch'; readonly id: number; readonly replaces: readonly number[] }
  | { readonly kind: 'answer'; readonly id: number }
  | { readonly kind: 'hold'; readonly volume: string; readonly owner: string; readonly snapshot: string }
  | { readonly kind: 'release'; readonly volume: string; readonly owner: string };

interface InboxStep {
  readonly state: InboxState;
  /** In order. A failure ends them. */
  readonly effects: readonly InboxEffect[];
}

/** A keeper that restarts also fails once, and a full stream may be very large. */
const failuresPerParent = 2;

export function stepInbox(state: InboxState, event: InboxEvent): InboxStep {
  switch (event.kind) {
    case 'offer':
      return offered(state, event.offer);
    case 'stream-stored':
    case 'stream-failed': {
      const failures = new Map(state.failures);
      if (event.kind === 'stream-stored') failures.delete(event.volume);
      else failures.set(event.volume, (failures.get(event.volume) ?? 0) + 1);
      return { state: { ...state, failures }, effects: [] };
    }
    case 'complete':
      return { state, effects: replacement(event.contents, event.kept, event.schedule) };
    default:
      return event satisfies never;
  }
}

function offered(state: InboxState, { ticket, volumes }: Offer): InboxStep {
  const earlier = volumes.flatMap((volume) => state.jobs.get(volume) ?? []);
  const same = earlier.find((job) => job.ticket === ticket);
  if (same !== undefined) return { state, effects: [{ kind: 'answer', id: same.id }] };
  const id = state.count + 1;
  const jobs = new Map(state.jobs);
  for (const volume of volumes) jobs.set(volume, { id, ticket });
  const fetch = { kind: 'fetch', id, replaces: earlier.map((job) => job.id) } as const;
  return { state: { ...state, jobs, count: id }, effects: [fetch, { kind: 'answer', id }] };
}

function timesOf(kept: Kept, volume: string): readonly number[] {
  return replicasOf(kept[volume]?.snapshots ?? []).map(({ at }) => at);
}

/**
 * The time of the last copy of the whole group, if the parts do not replace it. The active site sends only a part of the
 * group while a volume is lost, renamed or on another host.
 */
function lastSharedTime(group: readonly string[], parts: readonly Part[], kept: Kept): number | undefined {
  const copied = group.filter((volume) => timesOf(kept, volume).length > 0);
  const omitted = copied.find((volume) => !parts.some((part) => part.volume === volume));
  if (omitted === undefined) return undefined;
  return timesOf(kept, omitted)
    .toSorted((a, b) => b - a)
    .find((at) => copied.every((volume) => timesOf(kept, volume).includes(at)));
}

/** The former copy stays held until the new one is complete. */
function replacement({ atMs, parts }: Contents, kept: Kept, schedule: AppsState | null): readonly InboxEffect[] {
  const owner = holds.copy(atMs);
  const held = parts.map(({ volume, meta }): InboxEffect => ({ kind: 'hold', volume, owner, snapshot: meta.id }));
  const released = parts.flatMap(({ volume }) => {
    const shared = lastSharedTime(standbyGroupOf(schedule, volume), parts, kept);
    const former = timesOf(kept, volume).flatMap((at) => (at === shared ? [] : holds.copy(at)));
    const owners = [...former, holds.arriving].filter((each) => each !== owner);
    return owners.map((each): InboxEffect => ({ kind: 'release', volume, owner: each }));
  });
  return [...held, ...released];
}

/** The id of the host from which these volumes are fetched. Undefined: the schedule does not await all from one host. */
export function holderOf(schedule: AppsState | null, hostId: string, volumes: readonly string[]): string | undefined {
  const holders = new Set(volumes.map((volume) => awaitedIdentity(schedule, hostId, volume)?.host_id));
  return holders.size === 1 ? [...holders][0] : undefined;
}

/** A part whose snapshot is not of the volume that the schedule awaits. */
export function unawaitedOf(schedule: AppsState | null, hostId: string, parts: readonly Part[]): Part | undefined {
  return parts.find(({ volume, meta }) => {
    const { id, generation } = awaitedIdentity(schedule, hostId, volume) ?? {};
    return id === undefined || meta.volume?.id !== id || meta.volume.generation !== generation;
  });
}

/**
 * What has arrived of an earlier set that never became complete, and that the holder no longer has as a parent. It is no
 * copy and shortens no transfer, but can take the room that the next copy needs.
 */
export function abandonedOf({ volume, meta, parents }: Part, kept: Kept): string | undefined {
  const part = kept[volume]?.snapshots.find((each) => each.holds.join() === holds.arriving);
  // The part of an earlier generation may have the last writes of a lost holder.
  const isOfHolder = part?.volume?.id === meta.volume?.id && part?.volume?.generation === meta.volume?.generation;
  return part && isOfHolder && part.id !== meta.id && !parents?.includes(part.id) ? part.id : undefined;
}

/** Undefined: the full stream. */
export function parentOf({ failures }: InboxState, { volume, meta, parents }: Part, kept: Kept): string | undefined {
  const usable = (failures.get(volume) ?? 0) < failuresPerParent ? (parents ?? []) : [];
  const present = kept[volume]?.snapshots ?? [];
  // An older snapshot may have the same damaged blocks in another file.
  if (present.some((each) => each.damaged && (each.id === meta.id || each.holds.length > 0))) return undefined;
  return usable.find((id) => present.some((each) => each.id === id && each.kind === 'subvolume' && !each.damaged));
}

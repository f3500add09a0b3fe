// Finds the writes that a former host of a volume has and the volume lacks.
import { groupBy } from '../../../base/group-by.ts';
import type { Fork, Gap, VolumeState } from '../../model/volume-state.ts';
import type { ForkPoint, KeeperList, Snapshot } from './keeper-api.ts';

/** The part of a request that makes the keeper of a former host mark its folder. */
export function forkOf(
  { forks = {} }: Pick<VolumeState, 'forks'>,
  hostId: string,
): { readonly keepAs: 'diverged'; readonly fork: ForkPoint } | undefined {
  const found = forks[hostId];
  return found && { keepAs: 'diverged', fork: forkPointOf(found) };
}

export function forkPointOf({ snapshot, at, up_to: upTo }: Fork): ForkPoint {
  return { snapshot, atMs: Math.floor(at), ...(upTo !== undefined && { upToMs: Math.floor(upTo) }) };
}

/** Only the newest copy has a hold, so an earlier one is not marked when a person has discarded that. */
export function isInGap({ id, atMs, holds, marks, volume }: Snapshot, gap: Gap): boolean {
  const { snapshot, up_to: upTo = 0, until, generation = Number.POSITIVE_INFINITY } = gap;
  const isOpen = holds.some((owner) => owner.startsWith('copy ')) && !marks.some(({ reason }) => reason === 'diverged');
  return isOpen && id !== snapshot && atMs > upTo && atMs <= until && (volume?.generation ?? 0) <= generation;
}

export interface DivergedPart {
  /** `APP/VOLUME` */
  readonly volume: string;
  /** Has the files of the former host. */
  readonly snapshot: string;
  /** False: it is listed only because the volumes must go back together. */
  readonly hasWrites: boolean;
}

/** Volumes of one app that have continued elsewhere at the same moment. At least one of them lacks writes. */
export interface Divergence {
  readonly app: string;
  readonly parts: readonly DivergedPart[];
  readonly fork: ForkPoint;
  /** When the host has set its folders aside. */
  readonly keptAtMs: number;
}

/** The diverged data of a host that nobody has restored, discarded or removed. */
export function divergencesOn({ volumes }: Pick<KeeperList, 'volumes'>): readonly Divergence[] {
  const marked = Object.entries(volumes).flatMap(([volume, { snapshots }]) =>
    snapshots.flatMap(({ id, atMs, marks, removedAtMs }) =>
      marks.flatMap(({ fork, atMs: keptAtMs }) => {
        if (fork === undefined || removedAtMs !== undefined) return [];
        const part = { volume, snapshot: id, hasWrites: id !== fork.snapshot };
        return [{ app: volume.slice(0, volume.indexOf('/')), part, fork, atMs, keptAtMs }];
      }),
    ),
  );
  return [...groupBy(marked, ({ app, fork }) => `${app} ${fork.atMs}`).values()].flatMap((group) => {
    const written = group.filter(({ part }) => part.hasWrites).sort((a, b) => b.atMs - a.atMs);
    const [last] = written;
    if (last === undefined) return [];
    const { app, keptAtMs } = last;
    // After a takeover, the copies of separate volumes have different times. Writes are missing since the earliest.
    const times = written.flatMap((each) => each.fork.upToMs ?? []);
    const fork = { ...last.fork, ...(times.length > 0 && { upToMs: Math.min(...times) }) };
    // An interrupted attempt of the keeper may have marked an earlier snapshot of the volume.
    return [{ app, fork, keptAtMs, parts: [...new Map(group.map(({ part }) => [part.volume, part])).values()] }];
  });
}

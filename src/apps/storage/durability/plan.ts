// Decides what a host does for the volumes with `durability`. `volume` is `APP/VOLUME` throughout.
import { factsOf } from '../../../features/databases/engines.ts';
import { isSameLog, type LogIdentity } from '../../../features/databases/model/wal/segments.ts';
import { postgres } from '../../../features/databases/postgres.ts';
import type { Release, ReleaseProcess } from '../../model/release.ts';
import { type AppState, type AppsState, appsOf, identityOf, specOf, volumesOf } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';
import type { Snapshot } from '../model/keeper-api.ts';
import type { SnapshotLog } from '../model/log-api.ts';
import { replicasOf } from '../model/replicas.ts';

export interface DurableVolume {
  readonly volume: string;
  readonly app: AppState;
  readonly name: string;
  readonly identity: VolumeState;
}

export function durableVolumes(state: AppsState | null): readonly DurableVolume[] {
  return appsOf(state).flatMap((app) =>
    Object.keys(app.volumes).flatMap((name) => {
      const identity = identityOf(app, name);
      return identity?.log && !app.wipe ? [{ volume: `${app.name}/${name}`, app, name, identity }] : [];
    }),
  );
}

export interface ServerInstance {
  /** Of its lithos process. */
  readonly key: string;
  readonly door: number | undefined;
  readonly process: ReleaseProcess;
  /** Sealed. */
  readonly secrets: Release['secrets'];
}

/** The database that has the volume, or is about to. */
export function serverOf({ app, name, identity }: DurableVolume): ServerInstance | undefined {
  const all = Object.entries(app.instances).flatMap(([key, instance]) => {
    const spec = specOf(app, instance.release);
    const process = instance.kind || instance.held ? undefined : spec?.processes[instance.process];
    if (!spec || !process || factsOf(process)?.engine !== postgres.name) return [];
    if (instance.host !== identity.host || !volumesOf(app, instance).includes(name)) return [];
    return [{ key, door: app.doors[instance.process], process, secrets: spec.secrets }];
  });
  return all[0];
}

export interface LogKey {
  /** Of the volume. */
  readonly id: string;
  readonly generation: number;
  readonly epoch: number;
}

export function keyText({ id, generation, epoch }: LogKey): string {
  return `${id}.${generation}.${epoch}`;
}

/** What a host has on its disk. */
export interface ReceivedLog extends LogKey {
  readonly log: LogIdentity;
  readonly start: number;
  /** It has told the database that it has the log up to here. After a power cut, it may have more. 0: it never has. */
  readonly acknowledged: number;
  /** A promotion has begun with it, so it must acknowledge nothing more. */
  readonly isSealed: boolean;
  readonly isUnreadable?: boolean;
  /** The refusal of its format. Such a log is unreadable, and is never removed. */
  readonly newer?: string;
}

export interface Base extends SnapshotLog {
  readonly snapshot: string;
}

/** The copies that a log of this generation can continue, oldest first. */
export function basesOf(snapshots: readonly Snapshot[], { id, generation }: Omit<LogKey, 'epoch'>): readonly Base[] {
  return snapshots
    .flatMap((each) => {
      const isCopy = replicasOf([each]).some((replica) => replica.id === id && replica.generation === generation);
      return isCopy && each.log && !each.damaged ? { ...each.log, snapshot: each.id } : [];
    })
    .sort((a, b) => a.end - b.end);
}

export function continues<T extends SnapshotLog>(
  received: Pick<ReceivedLog, 'log' | 'start'>,
  base: T | null | undefined,
): base is T {
  return base != null && isSameLog(received.log, base) && base.end >= received.start;
}

/** Of the logs of a generation, the one that adds the most to the copy. */
export function furthestLog(logs: readonly ReceivedLog[], base: Base | undefined): ReceivedLog | undefined {
  const useful = logs.filter((each) => continues(each, base) && each.acknowledged > base.end);
  return useful.sort((a, b) => a.acknowledged - b.acknowledged).at(-1);
}

/** The log of an epoch that has ended stays until the copy has caught up with it. The holder may be lost before that. */
export function neededLogs(
  identity: VolumeState,
  logs: readonly ReceivedLog[],
  snapshots: readonly Snapshot[],
): readonly ReceivedLog[] {
  const { id, generation, log, lost, away, claim, basis } = identity;
  const own = logs.filter((each) => each.id === id);
  // The schedule of a new leader may be outdated.
  if (lost || away || claim || basis || own.some((each) => each.generation > generation)) return own;
  const [present, former] = [true, false].map((isPresent) =>
    own.filter((each) => each.generation === generation && (each.epoch === log?.epoch) === isPresent),
  ) as [ReceivedLog[], ReceivedLog[]];
  const kept = furthestLog(former, basesOf(snapshots, identity).at(-1));
  return kept === undefined ? present : [...present, kept];
}

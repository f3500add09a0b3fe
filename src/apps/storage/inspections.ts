// Reads the snapshots that the scheduler is about to promote without their source: for a restore or a rollback, or after a loss.
import type { StoredFacts } from '../model/host-facts.ts';
import type { AppsState } from '../model/state.ts';
import type { Keeper, KeeperList, Snapshot } from './model/keeper-api.ts';
import { replicasOf } from './model/replicas.ts';
import { identityAt } from './replication/plan.ts';

export interface DueInspection {
  readonly volume: string;
  readonly token: string;
  readonly snapshots: readonly string[];
}

export function dueInspections(state: AppsState | null, hostId: string, list: KeeperList): readonly DueInspection[] {
  return Object.entries(list.volumes).flatMap(([volume, kept]) => {
    const { token, host, snapshot } = identityAt(state, volume)?.inspection ?? {};
    if (token === undefined || (host !== undefined && state?.hosts[host]?.id !== hostId)) return [];
    const snapshots = snapshot === undefined ? replicasOf(kept.snapshots).map((each) => each.snapshot) : [snapshot];
    return [{ volume, token, snapshots }];
  });
}

/** A damaged copy is not among the `replicas`. */
export function copyFacts(
  snapshots: readonly Snapshot[],
): Pick<StoredFacts, 'replicas' | 'damaged_replicas' | 'damaged_snapshots'> {
  const damaged = snapshots.filter((each) => each.damaged);
  const [replicas, unusable] = [replicasOf(snapshots.filter((each) => !each.damaged)), replicasOf(damaged)];
  return {
    replicas: replicas.length === 0 ? undefined : replicas,
    damaged_replicas: unusable.length === 0 ? undefined : unusable,
    damaged_snapshots: damaged.map(({ id }) => id).join(' ') || undefined,
  };
}

export class Inspections {
  readonly #keeper: Pick<Keeper, 'verify'>;
  readonly #onEnd: () => void;
  /** The last one of each volume. */
  readonly #begun = new Map<string, DueInspection & { hasEnded: boolean }>();

  constructor(keeper: Pick<Keeper, 'verify'>, onEnd: () => void) {
    this.#keeper = keeper;
    this.#onEnd = onEnd;
  }

  follow(due: readonly DueInspection[]): void {
    for (const each of due) if (this.#begun.get(each.volume)?.token !== each.token) void this.#read(each);
  }

  /** Reads a snapshot that has been promoted unread, so that its damage is reported now. */
  catchUp(volume: string, snapshot: string): void {
    if (this.#begun.get(volume)?.snapshots.includes(snapshot)) return;
    void this.#read({ volume, token: snapshot, snapshots: [snapshot] });
  }

  /** The tokens of those that have ended, by volume. The keeper's next list has their results. */
  ended(): ReadonlyMap<string, string> {
    return new Map([...this.#begun].flatMap(([volume, { token, hasEnded }]) => (hasEnded ? [[volume, token]] : [])));
  }

  async #read(due: DueInspection): Promise<void> {
    const begun = { ...due, hasEnded: false };
    this.#begun.set(due.volume, begun);
    // A snapshot that the keeper fails to read is not known to be damaged, and must not keep the volume waiting.
    for (const snapshot of due.snapshots) await this.#keeper.verify(due.volume, snapshot).catch(() => {});
    begun.hasEnded = true;
    this.#onEnd();
  }
}

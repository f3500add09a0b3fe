// One host of the simulation: a model of its keeper and tree, which carries out the real plans of the agent.
import type { AppFacts, SentFacts } from '../../../src/apps/model/host-facts.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { dueClaims, duePromotions } from '../../../src/apps/storage/claims.ts';
import type { KeptVolume, RetireRequest, Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import { cleanupOf, holds } from '../../../src/apps/storage/replication/plan.ts';

export const volume = 'shop/data';

export interface Stored extends Snapshot {
  /** The numbers of the writes that it has. */
  readonly writes: readonly number[];
}

interface Folder {
  readonly id: string;
  readonly generation: number;
  used: number;
  writes: readonly number[];
  last: string | null;
}

export class SimulatedHost {
  readonly id: string;
  /** The schedule on its disk. */
  held: object | undefined;
  state: AppsState | null = null;
  folder: Folder | null = null;
  snapshots: Stored[] = [];
  sent: SentFacts | undefined;
  isWriting = false;
  /** Since when it waits after a boot. */
  bootedMs: number | null = null;
  #taken = 0;

  constructor(id: string) {
    this.id = id;
  }

  /** Like lithos, it refuses a folder of another generation. */
  run(hasContainer: boolean, nowMs: number): void {
    const expected = this.state?.apps.shop?.identities?.data;
    const mayStart = this.bootedMs === null && expected?.generation === this.folder?.generation && this.folder !== null;
    const isWriting = hasContainer && (this.isWriting || mayStart);
    if (this.folder && isWriting !== this.isWriting) this.folder.used = nowMs;
    this.isWriting = isWriting;
  }

  takeSnapshot(nowMs: number): Stored {
    const folder = this.folder as Folder;
    const { id, generation, writes } = folder;
    const last = this.snapshots.find((each) => each.id === folder.last);
    if (last?.writes === writes && last.volume?.generation === generation) return last;
    const meta = { id: `${this.id}-${++this.#taken}`, atMs: nowMs, origin: this.id, volume: { id, generation } };
    const taken: Stored = {
      ...meta,
      reason: 'copy',
      content: {},
      firstId: 0,
      kind: 'subvolume',
      marks: [],
      holds: [],
      writes,
    };
    this.snapshots.push(taken);
    folder.last = taken.id;
    return taken;
  }

  receive(snapshot: Stored, atMs: number): void {
    const known = this.snapshots.find(({ id }) => id === snapshot.id);
    const others = this.snapshots.filter((each) => each !== known).map((each) => ({ ...each, holds: [] }));
    this.snapshots = [
      ...others,
      { ...snapshot, marks: known?.marks ?? [], holds: [holds.copy(atMs)], receivedAtMs: atMs },
    ];
  }

  /** What the agent has the keeper do. */
  tend(nowMs: number): void {
    const { state, id: hostId } = this;
    if (this.isWriting) return;
    for (const { id, generation } of dueClaims(state, hostId, this.facts().volumes))
      this.folder ??= { id, generation, used: nowMs, writes: [], last: null };
    for (const { id, generation, snapshot, keepAs } of duePromotions(state, hostId)) {
      const source = this.snapshots.find((each) => each.id === snapshot);
      if (source === undefined || (this.folder?.id === id && this.folder.generation >= generation)) continue;
      if (this.folder !== null) this.#setAside({ keepAs: keepAs === 'diverged' ? keepAs : 'move' }, nowMs);
      this.folder = { id, generation, used: nowMs, writes: source.writes, last: snapshot };
    }
    const { retire, diverged = [], release } = cleanupOf(state, hostId, volume, this.#kept(nowMs));
    for (const { snapshot } of diverged) this.#mark(snapshot, 'diverged', nowMs);
    this.snapshots = this.snapshots.map((each) => ({
      ...each,
      holds: each.holds.filter((owner) => !release.includes(owner)),
    }));
    if (retire !== undefined) this.#setAside(retire, nowMs);
  }

  /** The writes that are still here when all other snapshots have expired. */
  lastingWrites(): readonly number[] {
    const diverged = this.snapshots.filter(({ marks }) => marks.some(({ reason }) => reason === 'diverged'));
    return [...(this.folder?.writes ?? []), ...diverged.flatMap(({ writes }) => writes)];
  }

  facts(): Pick<AppFacts, 'volumes' | 'keeper'> {
    const { folder, snapshots, sent } = this;
    const replicas = replicasOf(snapshots);
    const stored = {
      snapshots: snapshots.map(({ id }) => id).join(' '),
      sent,
      inspected: this.state?.apps.shop?.identities.data?.inspection?.token,
      ...(replicas.length > 0 && { replicas }),
    };
    const copy =
      folder && ({ state: 'original', id: folder.id, generation: folder.generation, used: folder.used } as const);
    return {
      volumes: copy ? { [volume]: { ...copy, ...(this.isWriting && { busy: true }) } } : {},
      keeper: { volumes: { [volume]: stored } },
    };
  }

  #setAside({ keepAs }: Pick<RetireRequest, 'keepAs'>, nowMs: number): void {
    this.#mark(this.takeSnapshot(nowMs).id, keepAs, nowMs);
    this.folder = null;
  }

  #mark(id: string, keepAs: RetireRequest['keepAs'], nowMs: number): void {
    const mark = { reason: keepAs, atMs: nowMs } as const;
    this.snapshots = this.snapshots.map((each) => (each.id === id ? { ...each, marks: [...each.marks, mark] } : each));
  }

  #kept(nowMs: number): KeptVolume {
    const { folder, snapshots } = this;
    const changed = snapshots.find(({ id }) => id === folder?.last)?.writes !== folder?.writes;
    const identity = folder && { id: folder.id, generation: folder.generation };
    return {
      live: folder && { identity, obstacle: null, bytes: 0, last: folder.last, changed, checkedAtMs: nowMs },
      limitBytes: null,
      snapshots,
    };
  }
}

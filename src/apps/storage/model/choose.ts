// Chooses the snapshots for a restore or an export.
import type { SnapshotView, VolumeView } from './view.ts';

export type Moment = { readonly atMs: number } | { readonly ids: readonly string[] };

export interface Choice {
  readonly volume: VolumeView;
  readonly snapshot: SnapshotView;
  /** One that has the snapshot; the host of the volume if possible. */
  readonly host: string;
}

function choiceOf(volume: VolumeView, snapshot: SnapshotView | undefined): Choice | null {
  const host = snapshot?.hosts.find((each) => each === volume.host) ?? snapshot?.hosts[0];
  return snapshot === undefined || host === undefined ? null : { volume, snapshot, host };
}

/** The last snapshot up to that time. Those of other hosts count only if the volume's own host has none. */
export function lastUpTo(volume: VolumeView, atMs: number): Choice | null {
  const earlier = volume.snapshots.filter(
    (each) => each.isHistory && each.atMs <= atMs && (each.removedAtMs === null || volume.state === 'removed'),
  );
  return choiceOf(volume, earlier.findLast(({ hosts }) => hosts.includes(volume.host ?? '')) ?? earlier.at(-1));
}

/** The snapshot of `volume` that one request has taken together with `snapshot`. */
export function takenWith(snapshot: SnapshotView, volume: VolumeView): Choice | null {
  const present = volume.snapshots.filter(({ removedAtMs }) => removedAtMs === null);
  const found = snapshot.marks.flatMap(({ label }) =>
    present.filter(({ marks }) => label !== undefined && marks.some((mark) => mark.label === label)),
  );
  // An idle volume gives one snapshot to several requests. The first of them is the one that created it.
  return choiceOf(volume, found[0]);
}

/** Timed snapshots of volumes that belong together have no label, and are this close to each other. */
const togetherMs = 1_000;

/** A choice for each volume, or null if it has no such snapshot. Volumes without one of the ids follow the first id. */
export function choose(volumes: readonly VolumeView[], moment: Moment): readonly (Choice | null)[] {
  if ('atMs' in moment) return volumes.map((volume) => lastUpTo(volume, moment.atMs));
  const named = volumes.map((volume) =>
    choiceOf(
      volume,
      volume.snapshots.find(({ id }) => moment.ids.includes(id)),
    ),
  );
  const lead = named.find((each) => each !== null)?.snapshot;
  return volumes.map(
    (volume, index) =>
      named[index] ?? (lead ? (takenWith(lead, volume) ?? lastUpTo(volume, lead.atMs + togetherMs)) : null),
  );
}

/** The snapshot in which a keeper has kept the files that the volume had at the time of `before`. */
export function keptSince(before: VolumeView | undefined, after: VolumeView): SnapshotView | null {
  const keys = ({ id, marks }: SnapshotView): readonly string[] =>
    marks.filter(({ reason }) => reason === 'restore' || reason === 'diverged').map(({ atMs }) => `${id} ${atMs}`);
  const known = new Set(before?.snapshots.flatMap(keys));
  return after.snapshots.find((snapshot) => keys(snapshot).some((key) => !known.has(key))) ?? null;
}

// Chooses the snapshots for a restore or an export.
import { groupBy } from '../../../base/group-by.ts';
import { leadOf } from './sets.ts';
import type { SnapshotView, VolumeView } from './view.ts';

export type Moment = { readonly atMs: number } | { readonly ids: readonly string[] };

export interface Choice {
  readonly volume: VolumeView;
  readonly snapshot: SnapshotView;
  /** One that has the snapshot; if possible a sound one, and the one on which it has diverged or else that of the volume. */
  readonly host: string;
}

function choiceOf(volume: VolumeView, snapshot: SnapshotView | undefined): Choice | null {
  const host = snapshot?.hosts.find((each) => each === volume.host) ?? snapshot?.hosts[0];
  return snapshot === undefined || host === undefined ? null : { volume, snapshot, host };
}

function historyUpTo(volume: VolumeView, atMs: number): readonly SnapshotView[] {
  return volume.snapshots.filter(
    (each) => each.isHistory && each.atMs <= atMs && (each.removedAtMs === null || volume.state === 'removed'),
  );
}

/** The last snapshot up to that time. Those of other hosts count only if the volume's own host has none. */
export function lastUpTo(volume: VolumeView, atMs: number): Choice | null {
  const earlier = historyUpTo(volume, atMs);
  return choiceOf(volume, earlier.findLast(({ hosts }) => hosts.includes(volume.host ?? '')) ?? earlier.at(-1));
}

/** The last complete set of volumes with one host up to that time. Again, other hosts count only if theirs has none. */
function lastSetUpTo(volumes: readonly VolumeView[], atMs: number): readonly Choice[] | null {
  const histories = volumes.map((volume) => historyUpTo(volume, atMs));
  const leads = histories
    .flat()
    .filter(({ set }) => set)
    .sort((a, b) => b.atMs - a.atMs);
  const setOn = (host: string, { id, set }: SnapshotView): readonly Choice[] =>
    volumes.flatMap((volume, index) => {
      const snapshot = histories[index]?.find((each) => each.id === id || set?.others.includes(each.id));
      return snapshot?.hosts.includes(host) ? [{ volume, snapshot, host }] : [];
    });
  const sets = leads.flatMap((lead) => lead.hosts.map((host) => setOn(host, lead)));
  const complete = sets.filter(({ length }) => length === volumes.length);
  const isLocal = (choice: Choice | null): boolean => choice !== null && choice.host === choice.volume.host;
  const own = complete.find((set) => set.every(isLocal));
  // Snapshots that were taken alone form no set. A set on another host must not move volumes that have such snapshots.
  return own ?? (volumes.every((volume) => isLocal(lastUpTo(volume, atMs))) ? null : (complete[0] ?? null));
}

/** The snapshot of `volume` that one request has taken together with `snapshot`. */
export function takenWith(snapshot: SnapshotView, volume: VolumeView): Choice | null {
  const present = volume.snapshots.filter(({ removedAtMs }) => removedAtMs === null);
  const member = present.find(({ id }) => snapshot.set?.others.includes(id));
  // An update that has only reused the snapshot has shown its id to nobody.
  const requests = snapshot.marks.filter(({ reason }, index) => reason !== 'release' || index === 0);
  const found = requests.flatMap(({ label }) =>
    present.filter(({ marks }) => label !== undefined && marks.some((mark) => mark.label === label)),
  );
  // An idle volume gives one snapshot to several requests. The first one with a label counts, because a person has
  // got this id from it, and not from the timer that may have created the snapshot.
  return choiceOf(volume, found[0] ?? member);
}

/** Stored snapshots for a copy may have neither a set nor a label. Those that were taken together are this close. */
const togetherMs = 1_000;

/** A choice for each volume, or null if it has no such snapshot. Volumes without one of the ids follow the first id. */
export function choose(volumes: readonly VolumeView[], moment: Moment): readonly (Choice | null)[] {
  const choices = chooseSnapshots(volumes, moment);
  return choices.map((choice) => {
    if (choice === null) return null;
    // Only a restore on the host that reports diverged data ends that problem.
    const hostFor = (group: readonly Choice[]): string | undefined =>
      [...group.flatMap(({ snapshot }) => snapshot.divergedOn ?? []), choice.host, ...choice.snapshot.hosts].find(
        (host) => group.every(({ snapshot }) => snapshot.hosts.includes(host) && !snapshot.damagedOn?.includes(host)),
      );
    // Volumes of one host may belong together, so they leave it and avoid damage only together.
    const neighbours = choices.filter((each): each is Choice => each?.volume.host === choice.volume.host);
    const group = choices.filter((each): each is Choice => each?.host === choice.host);
    return { ...choice, host: ('ids' in moment && hostFor(neighbours)) || (hostFor(group) ?? choice.host) };
  });
}

function chooseSnapshots(volumes: readonly VolumeView[], moment: Moment): readonly (Choice | null)[] {
  if ('atMs' in moment) {
    const groups = [...groupBy(volumes, ({ host }) => host ?? '').values()].filter(({ length }) => length > 1);
    const together = groups.flatMap((group) => lastSetUpTo(group, moment.atMs) ?? []);
    return volumes.map((volume) => together.find((each) => each.volume === volume) ?? lastUpTo(volume, moment.atMs));
  }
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

/** Null: the snapshots show one moment. Otherwise a warning. */
export function skewText(choices: readonly Choice[]): string | null {
  const lead = leadOf(choices.map(({ snapshot }) => snapshot));
  if (lead !== undefined && (choices.length === 1 || !lead.set?.isLoose)) return null;
  const times = [...groupBy(choices, ({ host }) => host).values()].flatMap((group) => {
    const snapshots = group.map(({ snapshot }) => snapshot);
    return leadOf(snapshots)?.atMs ?? snapshots.map(({ atMs }) => atMs);
  });
  const skewMs = Math.max(...times) - Math.min(...times);
  const skew = skewMs < 1_000 ? 'less than a second' : `${Math.round(skewMs / 1_000)} s`;
  return `These snapshots may not show one moment: they were taken ${skew} apart. A database with files in several of these volumes may not start.`;
}

/** The snapshot in which a keeper has kept the files that the volume had at the time of `before`. */
export function keptSince(before: VolumeView | undefined, after: VolumeView): SnapshotView | null {
  const keys = ({ id, marks }: SnapshotView): readonly string[] =>
    marks.filter(({ reason }) => reason === 'restore' || reason === 'diverged').map(({ atMs }) => `${id} ${atMs}`);
  const known = new Set(before?.snapshots.flatMap(keys));
  return after.snapshots.find((snapshot) => keys(snapshot).some((key) => !known.has(key))) ?? null;
}

/** The ids of the snapshots that keep what these volumes had before a restore. Null until each has one. */
export function keptIds(before: readonly VolumeView[], after: readonly VolumeView[]): readonly string[] | null {
  const ids = before.flatMap((old) => {
    const now = after.find(({ name }) => name === old.name);
    return (now && keptSince(old, now)?.id) ?? [];
  });
  return ids.length === before.length ? ids : null;
}

// The points on the timeline of an app's data. They combine snapshots and backups as the commands do.

import { choose, skewText, takenWith } from '../../../../src/apps/storage/model/choose.ts';
import { reasonText } from '../../../../src/apps/storage/model/summary.ts';
import type { VolumeView } from '../../../../src/apps/storage/model/view.ts';
import { chooseBackups } from '../../../../src/features/backups/choose.ts';
import type { BackupView } from '../../../../src/features/backups/model/api.ts';
import { type Chosen, setOf } from '../../../../src/features/backups/sets.ts';

export interface Point {
  readonly kind: 'snapshot' | 'backup';
  readonly atMs: number;
  readonly reason: string;
  /** The volumes had these files at that time. */
  readonly isHistory: boolean;
  readonly parts: readonly Part[];
  readonly warnings: readonly string[];
}

export interface Part {
  readonly volume: VolumeView;
  /** Of the snapshot or backup. */
  readonly id: string;
  readonly atMs: number;
  /** Where the volume continues. */
  readonly host: string;
  /** Of a backup. */
  readonly bytes?: number;
}

export function keyOf({ parts }: Point): string {
  return parts
    .map(({ id }) => id)
    .sort()
    .join(' ');
}

/** The point with these snapshots. Null: none of them is left. */
export function pointOf(volumes: readonly VolumeView[], ids: readonly string[]): Point | null {
  const named = volumes.filter(({ snapshots }) => snapshots.some(({ id }) => ids.includes(id)));
  const choices = choose(named, { ids }).filter((each) => each !== null);
  const [newest] = choices.map(({ snapshot }) => snapshot).sort((a, b) => b.atMs - a.atMs);
  if (newest === undefined) return null;
  const damaged = choices.filter(({ snapshot, host }) => snapshot.damagedOn?.includes(host));
  return {
    kind: 'snapshot',
    atMs: newest.atMs,
    reason: reasonText(newest) + (damaged.length > 0 ? ', damaged' : ''),
    isHistory: choices.every(({ snapshot }) => snapshot.isHistory),
    parts: choices.map(({ volume, snapshot: { id, atMs }, host }) => ({ volume, id, atMs, host })),
    warnings: [
      ...damaged.map(({ volume, host }) => `The snapshot of ${volume.name} has a damaged file on ${host}.`),
      ...[skewText(choices)].filter((text) => text !== null),
    ],
  };
}

export function snapshotPoints(volumes: readonly VolumeView[]): readonly Point[] {
  const present = volumes.flatMap(({ snapshots }) => snapshots).filter(({ removedAtMs }) => removedAtMs === null);
  return present.flatMap((lead) => {
    // The time of an import or of diverged data tells nothing about the snapshots that match it.
    const members = volumes.filter((each) => lead.isHistory || each.snapshots.includes(lead) || takenWith(lead, each));
    return (
      pointOf(
        members,
        choose(members, { ids: [lead.id] }).flatMap((each) => each?.snapshot.id ?? []),
      ) ?? []
    );
  });
}

/** `all` are the backups of this cluster, newest first. `host` replaces those of the volumes. */
export function backupPoints(
  volumes: readonly VolumeView[],
  all: readonly BackupView[],
  host?: string,
): readonly Point[] {
  const bySubject = new Map(volumes.map((volume) => [`${volume.app}/${volume.name}`, volume]));
  const own = all.filter(({ subject }) => bySubject.has(subject));
  return own.map((lead) => {
    const { backups, warnings } = backupsWith(lead, own);
    // The command names the first one.
    const parts = [...new Set([lead, ...backups.values()])].flatMap(({ subject, id, atMs, bytes, host: source }) => {
      const volume = bySubject.get(subject);
      return volume ? { volume, id, atMs, bytes, host: host ?? volume.host ?? source } : [];
    });
    return { kind: 'backup', atMs: lead.atMs, reason: `saved by ${lead.host}`, isHistory: true, parts, warnings };
  });
}

function backupsWith(lead: BackupView, all: readonly BackupView[]): Chosen {
  const of = (some: readonly BackupView[]) =>
    chooseBackups(all, [...new Set(some.map(({ subject }) => subject))], { cluster: lead.cluster, backup: lead.id });
  try {
    return of(all);
  } catch {
    // A volume has no backup of that moment.
    return of(all.filter((each) => setOf(each) === setOf(lead)));
  }
}

/** Newest first. Each member of a set leads to the same point, which appears once. */
export function timelineOf(points: readonly Point[]): readonly Point[] {
  return [...new Map(points.map((point) => [keyOf(point), point])).values()].sort((a, b) => b.atMs - a.atMs);
}

/** From 0 for the age `spanMs` to 1 for now. The scale is logarithmic, because the retention thins out older points. */
export function positionOf(ageMs: number, spanMs: number): number {
  const scaled = (ms: number) => Math.log1p(Math.max(0, ms) / 60_000);
  return 1 - scaled(ageMs) / scaled(spanMs);
}

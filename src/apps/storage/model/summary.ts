// Joins the answers of three routes for `stellwerk volumes list` and the page of an app, and has the words of both.

import type { BackupsView, TaskView } from '../../../features/backups/model/api.ts';
import type { AppView, StorageView } from '../../model/api.ts';
import type { SnapshotMark } from './keeper-api.ts';
import type { SnapshotView, VolumeView } from './view.ts';

/** How long a removal can be undone, and a snapshot of replaced files is kept. */
export const keptMs = 7 * 86_400_000;

export interface VolumeSummary extends VolumeView {
  /** The processes that mount it. */
  readonly users: readonly string[];
  readonly isUnused: boolean;
  readonly storage: StorageView | null;
  /** Null: the cluster has no repository, or the volume is gone. */
  readonly backup: TaskView | 'excluded' | null;
}

export function summaryOf(volume: VolumeView, app: AppView | undefined, backups: BackupsView | null): VolumeSummary {
  const { name, host } = volume;
  const key = `${volume.app}/${name}`;
  const mounts = (app?.processes ?? []).flatMap((process) =>
    process.volumes.filter((each) => each.name === name).map(({ bytes }) => ({ user: process.name, bytes })),
  );
  const idle = app?.idleVolumes?.find((each) => each.name === name && each.host === host);
  return {
    ...volume,
    bytes: volume.bytes ?? mounts[0]?.bytes ?? idle?.bytes ?? null,
    users: mounts.map(({ user }) => user),
    isUnused: host !== null && (app === undefined || (idle !== undefined && !idle.isAppStopped)),
    storage: app?.storage?.find((each) => each.name === name) ?? null,
    backup: backups?.excluded.includes(key) ? 'excluded' : (backups?.tasks[key] ?? null),
  };
}

/** Null: it is in normal use. */
export function stateText({ state, isUnused, isAgentDown, standbyFor, storage }: VolumeSummary): string | null {
  if (standbyFor !== undefined) return `standby for ${standbyFor}`;
  if (isAgentDown) return 'agent down';
  if (storage?.moving) return `moving to ${storage.moving.to}`;
  if (state === 'ready' || state === 'unlisted') return isUnused ? 'unused' : null;
  return state === 'snapshots' ? 'only snapshots' : state;
}

/** Complete sentences about what the volume lacks. `timeOf` formats a point in time. */
export function volumeNotes(volume: VolumeSummary, timeOf: (atMs: number) => string): readonly string[] {
  const { app, name, host, state, obstacle, problem, storage, backup, snapshots } = volume;
  const removedAtMs = Math.max(...snapshots.map((each) => each.removedAtMs ?? 0));
  const isPlain = obstacle !== null && state !== 'lost';
  return [
    state === 'removed' &&
      `It is deleted on ${timeOf(removedAtMs + keptMs)}. To get it back: stellwerk volumes remove ${app}/${name} --undo`,
    isPlain ? `It gets no snapshots and no copies on ${host}: ${obstacle}.` : storage?.hint,
    problem && `${host}: ${problem}`,
    ...(storage?.copies ?? []).map((copy) => copy.problem && `The copy on ${copy.host} has failed: ${copy.problem}`),
    backup !== 'excluded' &&
      backup?.failure &&
      (backup.failure.isWaiting
        ? `The backup waits ${backup.failure.text}`
        : `The last backup has failed: ${backup.failure.text}`),
  ].filter((note) => typeof note === 'string');
}

function markText({ reason, release }: Pick<SnapshotMark, 'reason' | 'release'>): string {
  switch (reason) {
    case 'timer':
    case 'copy':
      return 'automatic';
    case 'release':
      return `before ${release ?? 'a release'}`;
    case 'restore':
    case 'move':
    case 'removal':
      return `before a ${reason}`;
    case 'diverged':
      return 'diverged data';
    case 'import':
      return 'imported';
    case 'backup':
    case 'manual':
      return reason;
    default:
      return reason satisfies never;
  }
}

/** Why the snapshot was taken. One of an idle volume answers many requests, so only the last ones are named. */
export function reasonText({ reason, marks, removedAtMs, isPartial }: SnapshotView): string {
  const texts = [...new Set((marks.length === 0 ? [{ reason }] : marks).map(markText))].slice(-3);
  return texts.join(', ') + (isPartial ? ' (unfinished upgrade)' : '') + (removedAtMs === null ? '' : ' (removed)');
}

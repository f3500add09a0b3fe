// What the operator should know about the logs of databases, although nothing waits for a repair.

import { advice, adviceText, command, stellwerk } from '../../../base/advice.ts';
import { utcText } from '../../../base/time-text.ts';
import type { KeeperList } from './keeper-api.ts';
import { type LiveLogView, liveLogView } from './log-view.ts';

export interface LogNote {
  readonly live?: Omit<LiveLogView, 'bytes'>;
  readonly shortenedAtMs?: number;
}

const recentMs = 24 * 3_600_000;

/** By `APP/VOLUME`. */
export function logNotes({ volumes }: Pick<KeeperList, 'volumes'>): Readonly<Record<string, LogNote>> {
  const entries = Object.entries(volumes).flatMap(([volume, { live, log }]) => {
    const { shortenedAtMs } = log ?? {};
    const note = { ...(live?.log && { live: liveLogView(live.log) }), ...(shortenedAtMs && { shortenedAtMs }) };
    return Object.keys(note).length === 0 ? [] : [[volume, note] as const];
  });
  return Object.fromEntries(entries);
}

/** Why the log stays in the pool, and what helps. Null: the operator can change nothing about it. */
export function insideText(volume: string, host: string, { obstacle }: Pick<LiveLogView, 'obstacle'>): string | null {
  const subject = `The log of the volume "${volume}" stays in the pool, where writes are slower,`;
  if (obstacle === 'disk')
    return adviceText(
      advice`${subject} because the disk of ${host} lacks the room. Free some, and restart the database. See: ${stellwerk('hosts', 'disk', host)}`,
    );
  if (obstacle === 'mirror')
    return adviceText(
      advice`${subject} because the pool of ${host} is nearly full. Free some space, and restart the database. See: ${stellwerk('hosts', 'disk', host)}`,
    );
  if (obstacle === 'limit')
    return `${subject} because it has outgrown the limit of the volume. Drop unused replication slots or raise the limit, and restart the database.`;
  if (obstacle === 'returned')
    return `${subject} because "stellwerk pool return-logs" has run on ${host}. It moves out if the database restarts an hour later.`;
  return obstacle === 'failed'
    ? adviceText(
        advice`${subject} because ${host} has failed to move it. It tries again if the database restarts an hour later. For the reason, run there: ${command('journalctl', '-u', 'stellwerk-keeper')}`,
      )
    : null;
}

export function unreplayableText(volume: string): string {
  return `The log of the volume "${volume}" cannot be replayed, so the database returns only to snapshots. Remove the setting wal_level=minimal if it has that.`;
}

/** `notes` has those of each host about this volume. */
export function logHints(
  volume: string,
  holder: string,
  notes: readonly (readonly [host: string, note: LogNote | undefined])[],
  nowMs: number,
): readonly string[] {
  return notes.flatMap(([host, { live, shortenedAtMs = 0 } = {}]) => [
    ...(host === holder && live?.place === 'inside' ? [insideText(volume, host, live) ?? []].flat() : []),
    ...(host === holder && live?.isReplayable === false ? [unreplayableText(volume)] : []),
    ...(nowMs - shortenedAtMs < recentMs
      ? [
          adviceText(
            advice`${host} has shortened the log of the volume "${volume}" at ${utcText(shortenedAtMs)}, because its pool was nearly full. Some times can no longer be restored. See: ${stellwerk('hosts', 'disk', host)}`,
          ),
        ]
      : []),
  ]);
}

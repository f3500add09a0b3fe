// The format of a database's log in a repository, which docs/internals/backup-format.md describes.

import { fields, optional, text, whole } from '../../../../base/checks.ts';
import { formats } from '../../../../formats/table.ts';
import type { VolumeIdentity } from '../../../../lithos/volumes/record.ts';
import type { LogIdentity } from '../../../databases/wal/segments.ts';
import type { SnapshotMeta } from '../../pool/api.ts';

/** These snapshots have it in place of the tag of backups. */
export const logTag = 'stellwerk-log';
export const logFile = 'log';
/** How long each second stays within reach. */
export const logKeptMs = 7 * 86_400_000;

export interface LogPartHead {
  readonly cluster: string;
  /** `APP/VOLUME`. */
  readonly subject: string;
  readonly volume: VolumeIdentity;
  readonly log: LogIdentity;
  readonly from: number;
  /** restic also stores an input that was cut off, so a reader must check that the content reaches this position. */
  readonly end: number;
  /** It has all commits that were acknowledged by this time. */
  readonly atMs: number;
  /** It has nothing that was written after this time. */
  readonly readMs: number;
  /** A random word for consecutive parts. The last of them may repeat the others. */
  readonly group: string;
  /** A group whose last part has repeated the others, and is known to be complete. */
  readonly merged?: string;
}

export interface LogPart extends LogPartHead {
  /** Of its snapshot. */
  readonly id: string;
}

const [word, time] = [text(/^\S{1,300}$/), whole(0, 8.64e15)];
const isHead = fields({
  format: whole(1, formats['backup-log'].number),
  cluster: word,
  subject: word,
  volume: fields({ id: word, generation: whole(0) }),
  log: fields({ system: word, timeline: whole(0), segmentBytes: whole(1) }),
  from: whole(0),
  end: whole(0),
  atMs: time,
  readMs: time,
  group: word,
  merged: optional(word),
});

/** Null: this version cannot read it. Such a snapshot is neither used nor deleted. */
export function logPartOf(id: string, value: unknown): LogPart | null {
  if (!isHead(value)) return null;
  const { format: _, ...head } = value as LogPartHead & { readonly format: number };
  return head.from < head.end ? { ...head, id } : null;
}

/** Positions are comparable only within one history. */
export function historyOf({ cluster, volume, log }: Pick<LogPartHead, 'cluster' | 'volume' | 'log'>): string {
  return [cluster, volume.id, volume.generation, log.system, log.timeline, log.segmentBytes].join(' ');
}

/** The place in a log from which a full backup can be continued. */
export type LogBase = { readonly history: string; readonly end: number };

/** Undefined: the backup has no log that can be continued. */
export function baseOf({
  cluster,
  meta,
}: {
  readonly cluster: string;
  readonly meta?: SnapshotMeta;
}): LogBase | undefined {
  const { volume, log } = meta ?? {};
  return volume && log ? { history: historyOf({ cluster, volume, log }), end: log.end } : undefined;
}

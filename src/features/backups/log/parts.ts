// The format of a database's log in a repository, which docs/internals/backup-format.md describes.

import type { SnapshotMeta } from '../../../apps/storage/model/keeper-api.ts';
import { type Parsed, tryParse } from '../../../base/schema.ts';
import { type logHeadSchema, logTagSchema } from '../stored.ts';

/** These snapshots have it in place of the tag of backups. */
export const logTag = 'stellwerk-log';
export const logFile = 'log';
/** How long each second stays within reach. */
export const logKeptMs = 7 * 86_400_000;

export type LogPartHead = Parsed<typeof logHeadSchema>;

export interface LogPart extends LogPartHead {
  /** Of its snapshot. */
  readonly id: string;
}

/** Null: this version cannot read it. Such a snapshot is neither used nor deleted. */
export function logPartOf(id: string, value: unknown): LogPart | null {
  const tag = tryParse(logTagSchema, value);
  if (tag === undefined) return null;
  const { format: _, ...head } = tag;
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

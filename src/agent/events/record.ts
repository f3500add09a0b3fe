// Events as hosts store and exchange them. Each host that merges the same records gets the same timeline.

import { createHash } from 'node:crypto';
import * as v from 'valibot';
import { groupBy } from '../../base/group-by.ts';
import { shortened } from '../../base/shortened.ts';
import type { ClusterEvent } from './api.ts';

export interface EventRecord extends ClusterEvent {
  /** Of records with the same id, the highest version is kept. */
  readonly version: number;
  /** Names what the event is about, if later events depend on it: a problem, a host or a crash loop. */
  readonly subject?: string;
  /** Of a problem: the ids of its alerts. */
  readonly alerts?: readonly string[];
}

/** The newest record with a subject. */
export type Latest = (subject: string) => EventRecord | undefined;

type Draft = Pick<EventRecord, 'at' | 'kind' | 'level' | 'text'> & Partial<Omit<EventRecord, 'id'>>;

const maxText = 500;
const maxRecordBytes = 16 * 1024;
/** The year 10000 would change the form of a date. */
const endOfTimeMs = Date.UTC(9999, 0);

/** `identity` must be the same on each host that sees the event, and at each time. */
export function recordOf(identity: readonly unknown[], draft: Draft): EventRecord {
  const { at, kind, level, text, app = null, host = null, by = null, version = 0, ...rest } = draft;
  return {
    ...{ id: eventId(identity), at: Math.round(at), kind, level, app, host, by: by && shortened(by, 100) },
    ...{ text: shortened(text, maxText), version, ...rest },
  };
}

export function eventId(identity: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(identity)).digest('hex').slice(0, 16);
}

const recordShape = v.object({
  id: v.string(),
  at: v.pipe(v.number(), v.minValue(0), v.ltValue(endOfTimeMs)),
  kind: v.string(),
  level: v.string(),
  app: v.nullable(v.string()),
  host: v.nullable(v.string()),
  by: v.nullable(v.string()),
  text: v.string(),
  version: v.number(),
  changes: v.optional(v.array(v.string())),
});

/** Unknown kinds and fields are valid, because a newer version may have written them. */
export function isRecord(value: unknown): value is EventRecord {
  return v.is(recordShape, value) && bytesOf(value) <= maxRecordBytes;
}

export function replaces(a: EventRecord, b: EventRecord): boolean {
  if (a.version !== b.version) return a.version > b.version;
  // A host that derives an event late may no longer learn who did it.
  if ((a.by === null) !== (b.by === null)) return b.by === null;
  return a.at === b.at ? JSON.stringify(a) > JSON.stringify(b) : a.at < b.at;
}

export function byTime(a: ClusterEvent, b: ClusterEvent): number {
  return a.at - b.at || Number(a.id > b.id) - Number(a.id < b.id);
}

/** In UTC: `2026-03-01`. */
export function dayOf(atMs: number): string {
  return new Date(atMs).toISOString().slice(0, 10);
}

export function bytesOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value)) + 1;
}

/**
 * The records of one day that fit into `maxBytes`. Those of the most frequent source go first, from the oldest, so that
 * one app cannot displace the events of others.
 */
export function trimmed(records: readonly EventRecord[], maxBytes: number): readonly EventRecord[] {
  const sources = groupBy([...records].sort(byTime).reverse(), ({ kind, app, host }) => `${kind} ${app ?? host}`);
  const ranked = [...sources.values()]
    .flatMap((all) => all.map((record, rank) => ({ record, rank: record.kind === 'dropped' ? -1 : rank })))
    .sort((a, b) => a.rank - b.rank || byTime(b.record, a.record));
  let bytes = 0;
  return ranked.flatMap(({ record }) => {
    bytes += bytesOf(record);
    return bytes > maxBytes ? [] : [record];
  });
}

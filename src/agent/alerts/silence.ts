import { isObject } from '../../base/json.ts';
import type { RecordStore } from '../records/store.ts';
import { type Alert, shortId } from './alert.ts';

/** Suppresses notifications for a limited time. All nodes hold it as a shared record. */
export interface Silence {
  /** Null: all kinds. */
  readonly kind: string | null;
  /** Null: all hosts. */
  readonly host: string | null;
  /** Milliseconds since the epoch. */
  readonly until: number;
  readonly reason: string;
  readonly by: string;
}

/** A silence for the same alerts replaces the former one, which limits the number of records. */
export function silenceKey(kind: string | null, host: string | null): string {
  return `silence/${shortId(kind, host)}`;
}

export function activeSilences(records: Pick<RecordStore, 'all'>, nowMs: number): readonly Silence[] {
  const textOf = (value: unknown): string | null => (typeof value === 'string' ? value : null);
  return [...records.all('silence').values()].flatMap((value) => {
    const { kind, host, until, reason, by } = isObject(value) ? value : {};
    if (typeof until !== 'number' || until <= nowMs) return [];
    return [{ kind: textOf(kind), host: textOf(host), until, reason: textOf(reason) ?? '', by: textOf(by) ?? '' }];
  });
}

/** Null: no silence applies. */
export function silencedUntil(
  silences: readonly Silence[],
  { kind, host }: Pick<Alert, 'kind' | 'host'>,
  nowMs: number,
): number | null {
  const ends = silences
    .filter((silence) => (silence.kind ?? kind) === kind && (silence.host ?? host) === host && silence.until > nowMs)
    .map(({ until }) => until);
  return ends.length === 0 ? null : Math.max(...ends);
}

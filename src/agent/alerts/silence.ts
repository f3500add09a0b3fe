import { isObject } from '../../base/json.ts';
import { presentSilence } from '../../formats/reboot-marks.ts';
import type { RecordStore } from '../records/store.ts';
import { type Alert, shortId } from './alert.ts';

/** Marks a silence of `hosts reboot`: for the turn of a host, or for the minutes after it. */
export const rebootPhases = ['during', 'after'] as const;
export type RebootPhase = (typeof rebootPhases)[number];

/** Suppresses notifications for a limited time. All nodes hold it as a shared record. */
export interface Silence {
  /** Null: all kinds. */
  readonly kind: string | null;
  /** Null: all hosts. */
  readonly host: string | null;
  /** Absent: all apps, and problems without one. */
  readonly app?: string;
  /** Milliseconds since the epoch. */
  readonly until: number;
  readonly reason: string;
  readonly by: string;
  readonly reboot?: RebootPhase;
}

/** A silence for the same alerts replaces the former one, which limits the number of records. */
export function silenceKey(kind: string | null, host: string | null, app?: string): string {
  return app === undefined ? `silence/${shortId(kind, host)}` : `app-silence/${shortId(kind, host, app)}`;
}

export function activeSilences(records: Pick<RecordStore, 'all'>, nowMs: number): readonly Silence[] {
  const textOf = (value: unknown): string | null => (typeof value === 'string' ? value : null);
  return [...records.all('silence').values(), ...records.all('app-silence').values()].flatMap((value) => {
    const { kind, host, app, until, reason, by, reboot: mark } = presentSilence(isObject(value) ? value : {});
    if (typeof until !== 'number' || until <= nowMs) return [];
    const scope = { kind: textOf(kind), host: textOf(host), ...(typeof app === 'string' && { app }) };
    const reboot = rebootPhases.find((phase) => phase === mark);
    return [{ ...scope, until, reason: textOf(reason) ?? '', by: textOf(by) ?? '', ...(reboot && { reboot }) }];
  });
}

/** Null: no silence applies. */
export function silencedUntil(
  silences: readonly Silence[],
  alert: Pick<Alert, 'kind' | 'host' | 'app'>,
  nowMs: number,
): number | null {
  const ends = silences
    .filter((silence) => isCovered(alert, silence) && silence.until > nowMs)
    .map(({ until }) => until);
  return ends.length === 0 ? null : Math.max(...ends);
}

export function isCovered(
  { kind, host, app }: Pick<Alert, 'kind' | 'host' | 'app'>,
  silence: Pick<Silence, 'kind' | 'host' | 'app'>,
): boolean {
  return (silence.kind ?? kind) === kind && (silence.host ?? host) === host && (silence.app ?? app) === app;
}

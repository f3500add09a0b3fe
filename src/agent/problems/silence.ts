import type { Alert } from './alert.ts';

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

export type SilenceScope = Pick<Silence, 'kind' | 'host' | 'app'>;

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

export function isCovered({ kind, host, app }: Pick<Alert, 'kind' | 'host' | 'app'>, silence: SilenceScope): boolean {
  return (silence.kind ?? kind) === kind && (silence.host ?? host) === host && (silence.app ?? app) === app;
}

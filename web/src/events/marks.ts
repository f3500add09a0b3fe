import { useMemo } from 'preact/hooks';
import type { ClusterEvent, EventKind } from '../../../src/agent/events/api.ts';
import { usePoll } from '../cantal/poll.ts';
import type { EventMark } from '../charts/merged-marks.ts';
import type { Tone } from '../common/mark.tsx';
import { eventsHref, eventsQuery, type Scope } from './address.ts';

export const tones: Readonly<Record<ClusterEvent['level'], Tone>> = {
  info: 'idle',
  good: 'good',
  warning: 'warn',
  error: 'bad',
};

/** The events that can explain a change in a chart. */
const marked: readonly EventKind[] = [
  'deploy',
  'rollback',
  'deploy-failed',
  'scale',
  'failover',
  'restore',
  'replace',
  'restart',
  'pause',
  'resume',
  'out-of-memory',
  'crash',
  'kill',
  'host-lost',
  'host-returned',
];
const everyMs = 10_000;
const maxMarks = 300;
const hourMs = 3_600_000;

/** The marks since a time, oldest first, and up to an hour of earlier ones. Call it once for all charts of a page. */
export function useEventMarks({ app, host }: Scope, sinceMs: number): readonly EventMark[] {
  // Rounded, because a period that moves with the clock would restart the polling on each render.
  const since = Math.max(0, Math.floor(sinceMs / hourMs) * hourMs);
  const { value } = usePoll('GET /v1/events', everyMs, {
    query: eventsQuery({ app, host, since, kinds: marked, limit: maxMarks }),
  });
  return useMemo(() => (value?.events ?? []).map((event) => markOf(event, { app, host })), [value, app, host]);
}

function markOf({ id, at, kind, level, app, release, text, by }: ClusterEvent, scope: Scope): EventMark {
  return {
    id,
    at,
    tone: tones[level] ?? 'idle',
    label: kind === 'deploy' ? `r${release}` : kind.replaceAll('-', ' '),
    text: `${app === null || app === scope.app ? '' : `${app}: `}${text}${by === null ? '' : `, by ${by}`}`,
    href: eventsHref(scope, at),
  };
}

import type { OwnMetric } from '../../native/scanner.ts';
import type { FrontCounts } from './protocol.ts';

/** Metrics of the front, as part of the agent's own metrics. */
export function frontMetrics({
  requests,
  waiting,
  answered,
  shared,
  refused,
  cancelled,
}: FrontCounts): readonly OwnMetric[] {
  return [
    { name: 'http.requests', kind: 'integer', value: requests },
    { name: 'http.waiting', kind: 'integer', value: waiting },
    { name: 'http.answered', kind: 'counter', value: answered },
    { name: 'http.shared', kind: 'counter', value: shared },
    { name: 'http.refused', kind: 'counter', value: refused },
    { name: 'http.cancelled', kind: 'counter', value: cancelled },
  ];
}

import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Anomalies } from './anomaly.ts';
import { nothingPolled, type Polled, usePoll } from './poll.ts';

const everyMs = 10_000;

export const AnomaliesContext = createContext<Polled<Anomalies>>(nothingPolled);

/** Call once for the whole page. */
export function useAnomaliesPoll(): Polled<Anomalies> {
  return usePoll<Anomalies>('/v1/anomalies', everyMs);
}
export function useAnomalies(): Polled<Anomalies> {
  return useContext(AnomaliesContext);
}

import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Anomalies } from './anomaly.ts';
import { nothingPolled, type Polled, usePoll } from './poll.ts';

const everyMs = 10_000;

export const AnomaliesContext = createContext<Polled<Anomalies>>(nothingPolled);

/** Call once for the whole page. */
export function useAnomaliesPoll(isWanted: boolean): Polled<Anomalies> {
  const polled = usePoll(isWanted ? 'GET /v1/anomalies' : null, everyMs);
  return isWanted ? polled : nothingPolled;
}
export function useAnomalies(): Polled<Anomalies> {
  return useContext(AnomaliesContext);
}

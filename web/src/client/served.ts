import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { nothingPolled, type Polled, usePoll } from '../cantal/poll.ts';
import { useStatus } from '../cantal/status.ts';
import { asList, asRecord } from './json.ts';

/** A restarted agent may serve different paths. */
const everyMs = 300_000;

export const ServedContext = createContext<Polled<unknown>>(nothingPolled);

/** Polls GET /v1; call once for the whole page. Requests for unserved paths would log console errors. */
export function useServedPoll(): Polled<unknown> {
  return usePoll<unknown>('/v1', everyMs);
}

/** Returns null while unknown. If the agent is unreachable, assumes that it serves everything. */
export function serves(path: string, { value, problem }: Polled<unknown>): boolean | null {
  if (value === null) return problem === null ? null : true;
  return asList(asRecord(value).routes).some((route) => asRecord(route).path === path);
}

/** Whether the agent serves the path. Null while unknown. */
export function useServes(path: string): boolean | null {
  return serves(path, useContext(ServedContext));
}

/** False for a monitoring-only agent, which has no cluster page. Null while unknown. */
export function useScheduler(): boolean | null {
  return useServes('/v1/overview');
}

/** Whether this agent is in a cluster. Null while unknown. */
export function useInCluster(): boolean | null {
  const { value: status, problem } = useStatus();
  if (status === null) return problem === null ? null : true;
  // If the field is absent, assume a cluster.
  return status.cluster_name !== null;
}

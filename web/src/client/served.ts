import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Answer, GetName } from '../../../src/http/endpoint.ts';
import { nothingPolled, type Polled, usePoll } from '../cantal/poll.ts';
import { useStatus } from '../cantal/status.ts';

type Index = Answer<'GET /v1'>;

/** A restarted agent may serve different paths. */
const everyMs = 300_000;

export const ServedContext = createContext<Polled<Index>>(nothingPolled);

/** Polls GET /v1; call once for the whole page. Requests for unserved paths would log console errors. */
export function useServedPoll(): Polled<Index> {
  return usePoll('GET /v1', everyMs);
}

/** Returns null while unknown. If the agent is unreachable, assumes that it serves everything. */
export function serves(name: GetName, { value, problem }: Polled<Index>): boolean | null {
  if (value === null) return problem === null ? null : true;
  return value.routes.some(({ method, path }) => `${method} ${path}` === name);
}

/** Whether the agent serves the endpoint. Null while unknown. */
export function useServes(name: GetName): boolean | null {
  return serves(name, useContext(ServedContext));
}

/** False for a monitoring-only agent, which has no cluster page. Null while unknown. */
export function useScheduler(): boolean | null {
  return useServes('GET /v1/overview');
}

/** Whether this agent is in a cluster. Null while unknown. */
export function useInCluster(): boolean | null {
  const { value: status, problem } = useStatus();
  if (status === null) return problem === null ? null : true;
  // If the field is absent, assume a cluster.
  return status.cluster_name !== null;
}

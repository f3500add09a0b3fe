import { usePoll } from '../cantal/poll.ts';

export interface Named {
  readonly id: string;
  readonly hostname: string;
  readonly addr: string;
}

const everyMs = 10_000;

/** All known nodes, starting with this one. */
export function useNames(isInCluster = true): readonly Named[] {
  const { value } = usePoll(isInCluster ? 'GET /v1/peers' : null, everyMs);
  return value === null ? [] : [value.self, ...value.peers];
}

/** The name of a node, or a prefix of its id if it is unknown. */
export function nameOf(names: readonly Named[], id: string): string {
  return names.find((named) => named.id === id)?.hostname ?? `${id.slice(0, 8)}…`;
}

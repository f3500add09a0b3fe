import { usePoll } from '../cantal/poll.ts';
import { asList, asText, member } from '../client/json.ts';

export interface Named {
  readonly id: string;
  readonly hostname: string;
  readonly addr: string;
}

const everyMs = 10_000;

/** All known nodes, starting with this one. */
export function useNames(isInCluster = true): readonly Named[] {
  const { value } = usePoll<unknown>(isInCluster ? '/v1/peers' : null, everyMs);
  return [member(value, 'self'), ...asList(member(value, 'peers'))].flatMap((node) => {
    const [id, hostname, addr] = ['id', 'hostname', 'addr'].map((key) => asText(member(node, key)));
    return id && hostname && addr ? [{ id, hostname, addr }] : [];
  });
}

/** The name of a node, or a prefix of its id if it is unknown. */
export function nameOf(names: readonly Named[], id: string): string {
  return names.find((named) => named.id === id)?.hostname ?? `${id.slice(0, 8)}…`;
}

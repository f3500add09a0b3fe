import type { AppsState } from '../../apps/model/state.ts';
import { joinAddr, splitAddr } from '../../base/address.ts';
import type { Cluster } from '../../cluster/shell.ts';

export interface OtherHost {
  readonly hostname: string;
  /** Of its agent. */
  readonly addr: string;
  readonly isSilent: boolean;
}

/** The schedule also has the hosts that have been down since this agent started. */
export function otherHosts(
  state: Pick<AppsState, 'hosts'> | null,
  peers: Pick<Cluster, 'self' | 'members'>,
): readonly OtherHost[] {
  const [members, port] = [peers.members(), splitAddr(peers.self.addr)?.port ?? 0];
  const unheard = Object.entries(state?.hosts ?? {}).flatMap(([hostname, { id, address }]) =>
    !address || [peers.self, ...members].some((each) => each.id === id || each.hostname === hostname)
      ? []
      : { hostname, addr: joinAddr(address, port), isSilent: true },
  );
  return [
    ...members.map(({ hostname, addr, liveness }) => ({ hostname, addr, isSilent: liveness === 'dead' })),
    ...unheard,
  ];
}

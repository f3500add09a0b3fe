import type { PeerFacts } from '../../cantal/peer-facts.ts';
import type { Overview } from '../../client/api.ts';

export interface ServerRow {
  readonly id: string;
  readonly hostname: string;
  /** Null if not reported. */
  readonly name: string | null;
  readonly addr: string;
  readonly liveness: string;
  readonly leads: boolean;
  readonly own: boolean;
  readonly knownForMs: number | null;
  /** Since its last direct packet. */
  readonly lastReportAgoMs: number | null;
}

/** Joins the overview with gossip data, sorted by hostname. `ownName` is the name of the serving node. */
export function serverRows(
  overview: Overview,
  peers: readonly PeerFacts[],
  ownName: string | null,
): readonly ServerRow[] {
  const byId = new Map(peers.map((peer) => [peer.id, peer] as const));
  return overview.nodes.map((node) => {
    const peer = byId.get(node.id);
    return {
      id: node.id,
      hostname: node.hostname,
      name: peer?.name ?? (node.id === overview.self ? ownName : null),
      addr: node.addr,
      liveness: node.liveness,
      leads: node.leader,
      own: node.id === overview.self,
      knownForMs: peer?.knownForMs ?? null,
      lastReportAgoMs: peer?.silentMs ?? peer?.lastReportAgoMs ?? null,
    };
  });
}

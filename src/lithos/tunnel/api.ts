// What the agent and the tree tell each other about the WireGuard tunnel between hosts.

/** Its name must not begin like those of the containers' links. */
export const tunnelInterface = 'stellwerk0';
export const tunnelPort = 8384;
/** The scheduler assigns its addresses. */
export const tunnelNetwork = '10.83.0.0/20';

/** `tunnel` of the door table. */
export interface TunnelTable {
  /** Of this host within the tunnel. */
  readonly address: string;
  readonly peers: readonly TunnelPeer[];
}

export interface TunnelPeer {
  /** Within the tunnel. */
  readonly address: string;
  /** The IPv4 or IPv6 address of the host in the cluster. */
  readonly endpoint: string;
  /** Its public key. Absent: it has reported none yet, so nothing reaches it. */
  readonly key?: string;
}

/** `tunnel` of the tree's status. Present while the door table has a tunnel. */
export interface TunnelStatus {
  /** The public key of this host. Null: the private key cannot be read. */
  readonly key: string | null;
  /** Why the tunnel does not work on this host. */
  readonly problem: string | null;
  /** The addresses of the peers without a handshake in the last three minutes. */
  readonly silent: readonly string[];
}

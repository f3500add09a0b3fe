// The formats of wg(8), which configures the kernel's WireGuard and wireguard-go alike.
import { joinAddr } from '../../base/address.ts';
import { type TunnelPeer, type TunnelTable, tunnelPort } from './api.ts';

/** Also makes a host that has restarted begin the handshakes itself, before the others notice that their keys are void. */
const keepaliveSeconds = 25;
/** WireGuard's Reject-After-Time. A tunnel that works makes a new handshake after two minutes. */
const sessionMs = 180_000;

export function configText(privateKey: string, { peers }: TunnelTable): string {
  const sections = peers.flatMap(({ key, address, endpoint }) =>
    key === undefined
      ? []
      : [
          '[Peer]',
          `PublicKey = ${key}`,
          `AllowedIPs = ${address}/32`,
          `Endpoint = ${joinAddr(endpoint, tunnelPort)}`,
          `PersistentKeepalive = ${keepaliveSeconds}`,
        ],
  );
  return ['[Interface]', `PrivateKey = ${privateKey}`, `ListenPort = ${tunnelPort}`, ...sections, ''].join('\n');
}

/** The public keys that have a session, from the output of `wg show INTERFACE latest-handshakes`. */
export function keysInSession(output: string, nowMs: number): ReadonlySet<string> {
  return new Set(
    output.split('\n').flatMap((line) => {
      const [key = '', seconds] = line.split('\t');
      return nowMs - Number(seconds) * 1000 < sessionMs ? [key] : [];
    }),
  );
}

export function silentPeers(peers: readonly TunnelPeer[], inSession: ReadonlySet<string>): readonly string[] {
  return peers.filter(({ key }) => key === undefined || !inSession.has(key)).map(({ address }) => address);
}

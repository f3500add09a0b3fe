// Gossip drops the packets of an agent with another cluster key in silence, so such a host looks like one without an agent.
import { connect } from 'node:tls';
import { splitAddr } from '../../base/address.ts';
import { PeerError, peerHttp } from '../../http/peers/peer-http.ts';
import { tlsClientOptions, tlsPortOf } from '../../http/peers/peer-tls.ts';

export interface OtherKeys {
  /** The hosts whose agent runs, but refuses the key of this one. */
  hosts(): readonly string[];
  /** Asks those that gossip does not hear, if that is due. `silent` has their addresses by name. */
  follow(silent: ReadonlyMap<string, string>): void;
}

const [againMs, timeoutMs] = [10_000, 3_000];

/** `none`: nothing listens, or a firewall is in the way. */
function handshakeWith(addr: string, key: Uint8Array): Promise<'accepted' | 'rejected' | 'none'> {
  const { host, port = 0 } = splitAddr(addr) ?? {};
  return new Promise((resolve) => {
    const socket = connect({ ...tlsClientOptions(key), host, port: tlsPortOf(port) ?? port, timeout: timeoutMs });
    socket.on('secureConnect', () => resolve('accepted')).on('close', () => resolve('none'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      resolve(code?.startsWith('ERR_SSL_') ? 'rejected' : 'none'),
    );
    for (const event of ['secureConnect', 'timeout']) socket.on(event, () => socket.destroy());
  });
}

/** In clear text, an agent refuses everything if it requires TLS (403), and otherwise also a wrong time (401). */
export async function refusesKeys(addr: string, keys: readonly Uint8Array[]): Promise<boolean> {
  const [http, [key]] = [peerHttp({ keys }), keys];
  const failure = await http.getJson(addr, '/status', timeoutMs, 2 ** 20).catch((error: unknown) => error);
  http.stop();
  const status = failure instanceof PeerError ? failure.status : null;
  if (key === undefined || (status !== 401 && status !== 403)) return false;
  const handshake = await handshakeWith(addr, key);
  return handshake === 'rejected' || (handshake === 'none' && status === 401);
}

export function otherKeys(refuses: (addr: string) => Promise<boolean>, onChange: () => void): OtherKeys {
  let known = new Map<string, { readonly askedAtMs: number; refuses: boolean }>();
  return {
    hosts: () => [...known].flatMap(([host, each]) => (each.refuses ? host : [])).sort(),
    follow(silent) {
      known = new Map([...known].filter(([host]) => silent.has(host)));
      for (const [host, addr] of silent) {
        const before = known.get(host);
        if (before !== undefined && performance.now() - before.askedAtMs < againMs) continue;
        const entry = { askedAtMs: performance.now(), refuses: before?.refuses ?? false };
        known.set(host, entry);
        void refuses(addr).then((answer) => {
          if (answer === entry.refuses) return;
          entry.refuses = answer;
          onChange();
        });
      }
    },
  };
}

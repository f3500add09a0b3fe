import { isObject } from '../../base/json.ts';
import { peerConnector } from '../../http/peers/peer-connector.ts';
import { peerHttp } from '../../http/peers/peer-http.ts';
import type { PeerTlsMode } from '../../http/peers/peer-tls-mode.ts';

/** Asks other agents whether they can read encrypted gossip (src/cluster/clear-text.ts). */
export interface GossipStatusClient {
  isOld(addr: string): Promise<boolean>;
  get(addr: string, path: string): Promise<unknown>;
  stop(): void;
}

const timeoutMs = 3_000;
/** Shorter than a probe, so that a firewall in front of the TLS port causes no suspicion. */
const optionalTlsMs = 400;
const maxBytes = 256 * 1024;

/**
 * Has its own connections, because it also asks addresses of unknown nodes. The shared connector could not tell whether
 * TLS has worked with those, and would accept a blocked TLS port for all later requests.
 */
export function gossipStatusClient(mode: PeerTlsMode, keys: readonly Uint8Array[]): GossipStatusClient | null {
  const [key] = keys;
  if (key === undefined) return null;
  const connector = peerConnector({
    mode: 'required',
    key,
    nodes: new Set<string>(),
    members: () => [],
    askStatus: () => Promise.reject(new Error('not asked without TLS')),
    log: () => {},
  });
  const [tls, clear] = [peerHttp({ keys, connector }), peerHttp({ keys })];
  const get = (addr: string, path: string): Promise<unknown> => {
    const inClear = (): Promise<unknown> => clear.getJson(addr, path, timeoutMs, maxBytes);
    if (mode === 'off') return inClear();
    if (mode === 'required') return tls.getJson(addr, path, timeoutMs, maxBytes);
    return tls.getJson(addr, path, optionalTlsMs, maxBytes).catch(inClear);
  };
  return {
    get,
    async isOld(addr) {
      const status = await get(addr, '/status');
      return isObject(status) && status.gossip === undefined;
    },
    stop() {
      tls.stop();
      clear.stop();
      connector.stop();
    },
  };
}

import type { Cluster } from '../../cluster/shell.ts';
import { type PeerConnector, type PeerTlsView, peerConnector } from '../../http/peers/peer-connector.ts';
import { type PeerClient, type PeerRelay, peerHttp } from '../../http/peers/peer-http.ts';
import type { PeerTlsPort } from '../../http/peers/peer-tls.ts';
import type { PeerTlsMode } from '../../http/peers/peer-tls-mode.ts';
import { openTlsNodes } from '../../http/peers/tls-nodes.ts';

export interface PeerLinkOptions {
  readonly mode: PeerTlsMode;
  readonly keys: readonly Uint8Array[];
  readonly cluster: Pick<Cluster, 'members'> | null;
  readonly storageDir: string | null;
  readonly log: (line: string) => void;
}

/** The connections of this agent to other agents. */
export interface PeerLink {
  readonly http: PeerClient & PeerRelay;
  /** For streams; undefined: without TLS. */
  readonly connector: PeerConnector | undefined;
  /** For /status, where other agents read `port` and `problem`. Null: without a cluster key there is no TLS. */
  status(port: PeerTlsPort | null): PeerTlsStatus | null;
  stop(): Promise<void>;
}

export interface PeerTlsStatus extends PeerTlsPort, PeerTlsView {
  readonly mode: PeerTlsMode;
}

const statusTimeoutMs = 2_000;
const maxStatusBytes = 256 * 1024;
const closed: PeerTlsPort = { port: null, problem: null };

export function peerLink({ mode, keys, cluster, storageDir, log }: PeerLinkOptions): PeerLink {
  const [key] = keys;
  if (key === undefined || cluster === null || mode === 'off') {
    const http = peerHttp({ keys });
    return {
      http,
      connector: undefined,
      status: (port) => (key === undefined ? null : { mode, ...(port ?? closed), unencrypted: [], blocked: [] }),
      stop: async () => http.stop(),
    };
  }
  const clear = peerHttp({ keys });
  const nodes = openTlsNodes(storageDir, log);
  const connector = peerConnector({
    mode,
    key,
    nodes,
    members: () => cluster.members(),
    askStatus: (addr) => clear.getJson(addr, '/status', statusTimeoutMs, maxStatusBytes),
    log,
  });
  const http = peerHttp({ keys, connector });
  return {
    http,
    connector,
    status: (port) => ({ mode, ...(port ?? closed), ...connector.view() }),
    async stop() {
      http.stop();
      connector.stop();
      clear.stop();
      await nodes.written();
    },
  };
}

import { openRecords } from '../../../src/agent/records/store.ts';
import { peerConnector } from '../../../src/http/peers/peer-connector.ts';
import { peerHttp } from '../../../src/http/peers/peer-http.ts';
import { openTlsNodes } from '../../../src/http/peers/tls-nodes.ts';
import type { Route } from '../../../src/http/route.ts';
import { startHttp } from '../../../src/http/server.ts';
import type { Leadership, Member } from '../../../src/verwalter/ports.ts';

export const clusterKey = Buffer.alloc(32, 7);

/** The server, the TLS client and the shared records of one agent. The test takes the place of the election. */
export function agentAt(port: number, ports: readonly number[], isLeader: () => boolean) {
  const keys = [clusterKey];
  const members = (): Member[] => ports.filter((other) => other !== port).map(memberAt);
  const leadership = (): Leadership => ({ role: isLeader() ? 'leader' : 'none', epoch: 1 });
  const peers = { self: memberAt(port), members, leadership, onChange: () => () => {} };
  const log = (): void => {};
  const nodes = openTlsNodes(null, log);
  const askStatus = (): Promise<never> => Promise.reject(new Error('not listening'));
  const connector = peerConnector({ mode: 'required', key: clusterKey, nodes, members, askStatus, log });
  const http = peerHttp({ keys, connector });
  const records = openRecords({
    storageDir: null,
    keys,
    peers,
    needed: () => 1,
    http,
    log,
    nowMs: Date.now,
    random: Math.random,
  });
  return {
    keys,
    peers,
    http,
    records,
    /** Returns a function that stops everything. */
    async listen(
      own: readonly Route[],
      more: Partial<Parameters<typeof startHttp>[0]> = {},
    ): Promise<() => Promise<void>> {
      const routes = [records.route, ...own];
      const server = await startHttp({ host: '127.0.0.1', port, clusterKeys: keys, peerTls: 'auto', routes, ...more });
      return () => {
        for (const part of [records, http, connector]) part.stop();
        return server.stop(1);
      };
    },
  };
}

function memberAt(port: number): Member {
  const name = `web${port}`;
  const unknown = { knownSince: 0, lastReportDirect: null, schedule: null, errors: 0 };
  return { ...unknown, id: name, name, hostname: name, addr: `127.0.0.1:${port}`, liveness: 'alive' };
}

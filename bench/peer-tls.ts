import { peerConnector } from '../src/http/peers/peer-connector.ts';
import { type PeerClient, peerHttp } from '../src/http/peers/peer-http.ts';
import { json } from '../src/http/route.ts';
import { startHttp } from '../src/http/server.ts';
import { type BenchRow, benchRow, median } from './row.ts';

const key = Buffer.alloc(32, 7);
const port = 29_121;
const addr = `127.0.0.1:${port}`;
const rounds = 7;
const atOnce = 8;
/** A report of a node, and a schedule of a large cluster. */
const answers = [
  { name: '1 KiB', bytes: 1024, requests: 2_000 },
  { name: '1 MiB', bytes: 1024 * 1024, requests: 40 },
] as const;

interface Cost {
  readonly perSecond: number;
  readonly cpuMicros: number;
}

/**
 * Requests between two agents, with and without TLS, in interleaved rounds. Both ends run in this process, so the
 * processor time is that of both.
 */
export async function measure(): Promise<readonly BenchRow[]> {
  const server = await startHttp({
    host: '127.0.0.1',
    port,
    clusterKeys: [key],
    peerTls: 'auto',
    routes: answers.map(({ bytes }) => {
      const text = 'x'.repeat(bytes);
      return { method: 'GET', path: `/v1/peer/${bytes}`, access: 'cluster', summary: '', handle: () => json(text) };
    }),
  });
  const connector = peerConnector({
    mode: 'required',
    key,
    nodes: { has: () => true, add() {} },
    members: () => [],
    askStatus: () => Promise.reject(new Error('not needed')),
    log: (line) => process.stderr.write(`${line}\n`),
  });
  const clients = { tls: peerHttp({ keys: [key], connector }), clear: peerHttp({ keys: [key] }) };
  try {
    const rows: BenchRow[] = [];
    for (const { name, bytes, requests } of answers) {
      const costs = { tls: [] as Cost[], clear: [] as Cost[] };
      for (let round = 0; round <= rounds; round++) {
        for (const how of ['tls', 'clear'] as const) {
          const cost = await costOf(clients[how], `/v1/peer/${bytes}`, requests);
          // The first round compiles the code and opens the connections.
          if (round > 0) costs[how].push(cost);
        }
      }
      const row = (figure: string, unit: string, of: (cost: Cost) => number) =>
        benchRow({
          bench: 'peer-tls',
          figure: `${figure}, answers of ${name}`,
          unit,
          value: median(costs.tls.map(of)),
          peer: 'without TLS',
          peerValue: median(costs.clear.map(of)),
        });
      rows.push(
        row('requests between agents', 'requests/s', ({ perSecond }) => perSecond),
        row('CPU of a request, both ends', 'µs', ({ cpuMicros }) => cpuMicros),
      );
    }
    return rows;
  } finally {
    for (const client of Object.values(clients)) client.stop();
    connector.stop();
    await server.stop(1);
  }
}

async function costOf(client: PeerClient, path: string, requests: number): Promise<Cost> {
  const startMs = performance.now();
  const before = process.cpuUsage();
  let left = requests;
  const ask = async (): Promise<void> => {
    while (left-- > 0) await client.getJson(addr, path, 60_000, 2 * 1024 * 1024);
  };
  await Promise.all(Array.from({ length: atOnce }, ask));
  const { user, system } = process.cpuUsage(before);
  return { perSecond: (1000 * requests) / (performance.now() - startMs), cpuMicros: (user + system) / requests };
}

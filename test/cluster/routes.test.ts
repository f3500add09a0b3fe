import { afterEach, beforeEach, expect, test } from 'vitest';
import { clusterRoutes, noClusterRoutes } from '../../src/cluster/routes.ts';
import type { Cluster } from '../../src/cluster/shell.ts';
import type { HttpReply } from '../../src/http/route.ts';
import { until } from '../support/until.ts';
import { idOf, type Nodes, testNodes } from './nodes.ts';

let nodes: Nodes;
let first: Cluster;
let second: Cluster;
beforeEach(async () => {
  nodes = testNodes();
  first = await nodes.start(1);
  second = await nodes.start(2);
});
afterEach(() => nodes.stop());

async function call(cluster: Cluster, method: 'GET' | 'POST', path: string, body?: unknown): Promise<HttpReply> {
  const route = clusterRoutes(cluster).find((one) => one.method === method && one.path === path);
  if (route === undefined) throw new Error(`no ${method} ${path}`);
  const query = new URLSearchParams();
  return route.handle({
    method,
    path,
    query,
    params: {},
    body,
    accept: '',
    remoteAddress: '127.0.0.1',
    principal: 'token',
  });
}

const meet = () => {
  first.addHost(second.self.addr);
  return until(() => first.members().length === 1 && second.members().length === 1, { what: 'they know each other' });
};

test('a host is introduced by POST /add_host and both know each other', async () => {
  expect(await call(first, 'POST', '/add_host', { addr: second.self.addr })).toEqual({
    status: 200,
    json: { ok: true },
  });
  await until(() => first.members().length === 1 && second.members().length === 1, { what: 'they know each other' });
});

test('only add_host changes anything, and it needs the token of an admin', () => {
  const access = clusterRoutes(first).map(({ method, path, access: right }) => `${method} ${path} ${right}`);
  expect(access).toEqual([
    'GET /v1/peers read',
    'GET /all_peers read',
    'GET /peers_with_remote read',
    'GET /v1/election read',
    'GET /v1/gossip read',
    'POST /add_host admin',
  ]);
});

test.each([
  [undefined, 'addr: is missing'],
  [null, 'addr: is missing'],
  [{ addr: 7 }, 'addr: expected a text "IP:PORT"'],
  [{ addr: 'node2:1' }, 'addr: no IP:PORT'],
  [{ addr: '127.0.0.1:65536' }, 'addr: no IP:PORT'],
])('POST /add_host refuses %j', async (body, error) => {
  expect(await call(first, 'POST', '/add_host', body)).toEqual({ status: 400, json: { error } });
});

test('GET /v1/peers shows the others with liveness, freshness and times', async () => {
  const beforeMs = Date.now();
  await meet();
  await until(() => first.peerViews()[0]?.roundtripMs !== null, { what: 'probed' });
  const reply = await call(first, 'GET', '/v1/peers');
  expect(reply).toMatchObject({
    status: 200,
    json: {
      self: { id: idOf(1), addr: first.self.addr, hostname: 'node1', name: 'node1.test' },
      peers: [
        {
          id: idOf(2),
          addr: second.self.addr,
          hostname: 'node2',
          name: 'node2.test',
          version: 'source',
          liveness: 'alive',
          freshness: 'fresh',
          schedule: null,
          errors: 0,
          suspectedBy: [],
        },
      ],
    },
  });
  const [peer] = first.peerViews();
  expect(peer?.knownSince).toBeGreaterThanOrEqual(beforeMs - 1);
  expect(peer?.lastReportDirect).toBeLessThanOrEqual(Date.now() + 1);
  // Both use the same clock, so the skew is only the error of its measurement, which the round trip limits.
  expect(Math.abs(peer?.skewMs ?? Number.NaN)).toBeLessThan(50 + (peer?.roundtripMs ?? 0) / 2);
  // All of it can be serialised.
  if (!('json' in reply)) throw new Error('no JSON');
  expect(JSON.parse(JSON.stringify(reply.json))).toEqual(reply.json);
});

test('GET /all_peers has the record of the original', async () => {
  await meet();
  second.scanned(12.5);
  await until(
    () => {
      const [peer] = first.peerViews();
      return peer?.roundtripMs !== null && peer?.report?.scanMs === 12.5 && peer.pingsReceived > 0;
    },
    { what: 'probed, and told of the scan' },
  );
  const reply = await call(first, 'GET', '/all_peers');
  const time = expect.any(Number);
  const { addr } = second.self;
  expect(reply).toEqual({
    status: 200,
    json: {
      peers: [
        {
          id: idOf(2),
          primary_addr: addr,
          addresses: [addr],
          name: 'node2.test',
          hostname: 'node2',
          version: 'source',
          known_since: time,
          last_report_direct: time,
          last_probe: [time, addr],
          probes_sent: time,
          pings_received: time,
          pongs_received: time,
          last_roundtrip: [addr, time, time],
          random_peer_roundtrip: null,
          report: [time, { peers: 1, scan_ms: 12.5, has_remote: false }],
          state: 'fresh',
          liveness: 'alive',
          incarnation: time,
        },
      ],
    },
  });
  const [peer] = first.peerViews();
  expect(peer?.probesSent).toBeGreaterThan(0);
  expect(peer?.pongsReceived).toBeGreaterThan(0);
  expect(Math.abs((peer?.report?.at ?? 0) - Date.now())).toBeLessThan(10_000);
});

test('GET /peers_with_remote lists nodes with connections to all others', async () => {
  await meet();
  expect(await call(first, 'GET', '/peers_with_remote')).toEqual({ status: 200, json: { peers: [] } });
  second.announceRemote(true);
  await until(() => first.members().some(({ hasRemote }) => hasRemote), { what: 'it is told' });
  expect(await call(first, 'GET', '/peers_with_remote')).toMatchObject({ json: { peers: [{ id: idOf(2) }] } });
});

test('an agent without a cluster has no peers and reports the reason', async () => {
  const reply = async (path: string) =>
    noClusterRoutes()
      .find((route) => route.path === path)
      ?.handle({ body: { addr: '127.0.0.1:1' } } as never);
  expect(await reply('/all_peers')).toEqual({ status: 200, json: { peers: [] } });
  expect(await reply('/peers_with_remote')).toEqual({ status: 200, json: { peers: [] } });
  expect(await reply('/add_host')).toMatchObject({
    status: 409,
    json: { error: expect.stringMatching(/--cluster-name/) },
  });
});

test('a peer that is rarely contacted is known through others', async () => {
  const third = await nodes.start(3, { join: [second.self.addr, first.self.addr] });
  third.scanned(3);
  // The first node must also hear of the third one from the second.
  await until(
    () => {
      const peer = first.peerViews().find(({ id }) => id === idOf(3));
      return peer !== undefined && peer.hearsayRoundtrip !== null && peer.report?.scanMs === 3;
    },
    { what: 'told' },
  );
});

test('GET /v1/election shows the state, its timer, the votes needed', async () => {
  await meet();
  await until(() => first.electionView().known === 2, { what: 'the election knows both' });
  const reply = await call(first, 'GET', '/v1/election');
  expect(reply).toMatchObject({
    status: 200,
    json: {
      leadership: { role: 'none', epoch: 0 },
      leaderId: null,
      state: 'starting',
      needed: 2,
      known: 2,
      visible: 2,
      votedFor: null,
      votes: [],
      peersAreFresh: true,
      allowMinority: false,
      counts: { asked: 0, elections: 0, won: 0, steppedDown: 0 },
      willing: true,
      is_leader: false,
      is_stable: false,
      leader: null,
      promoting: null,
      num_votes_for_me: null,
      needed_votes: 2,
      last_stable_timestamp: null,
      debug_force_leader: false,
      timeline: [{ epoch: 0, role: 'none', leader: null }],
      twins: [],
    },
  });
  expect(first.electionView().deadline).toBeGreaterThan(Date.now());
  expect(first.electionView().endsInMs).toBeGreaterThan(0);
});

test('a forced leader leads at once and shows this in its state and timeline', async () => {
  const forced = await nodes.start(3, { election: { forceLeader: true } });
  await until(() => forced.leadership().role === 'leader', { what: 'it leads' });
  const { json } = (await call(forced, 'GET', '/v1/election')) as { json: ReturnType<Cluster['electionView']> };
  expect(json).toMatchObject({
    debug_force_leader: true,
    is_leader: true,
    is_stable: true,
    leader: idOf(3),
    num_votes_for_me: 1,
    timeline: [{ role: 'leader', leader: idOf(3), epoch: 1 }],
  });
  expect(Math.abs(Date.now() - (json.timeline[0]?.at_ms ?? 0))).toBeLessThan(60_000);
});

test('GET /v1/gossip shows joins, counts and packets', async () => {
  first.addHost('127.0.0.99:1');
  await meet();
  const reply = await call(first, 'GET', '/v1/gossip');
  expect(reply).toMatchObject({
    status: 200,
    json: {
      self: { id: idOf(1), liveness: 'alive' },
      counts: { alive: 1, suspect: 0, dead: 0 },
      joins: [{ addr: '127.0.0.99:1', seed: false }],
      packets: { refused: { mac: 0, damaged: 0 }, sendErrors: {}, socketErrors: {} },
    },
  });
  const { packets } = first.gossipView();
  expect(packets.received).toBeGreaterThan(0);
  expect(packets.sentBytes).toBeGreaterThan(packets.sent * 28);
});

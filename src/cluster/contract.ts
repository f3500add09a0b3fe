import * as v from 'valibot';
import { typed } from '../http/declare.ts';
import type { Contract } from '../http/endpoint.ts';
import type { PeerRecord } from './peer-record.ts';
import type { Cluster } from './shell.ts';
import type { PeerView } from './views.ts';

/** Adds field names of the original verwalter. Its `id`, `name`, `hostname` and `errors` have not changed. */
export interface ListedPeer extends PeerView {
  readonly primary_addr: string;
  readonly known_since: PeerView['knownSince'];
  readonly last_report_direct: PeerView['lastReportDirect'];
}

const peerRecords = typed<{ readonly peers: readonly PeerRecord[] }>();

export const clusterContract = {
  'GET /v1/peers': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'The other hosts with liveness, freshness, round trip and clock difference',
    answer: typed<{ readonly self: Cluster['self']; readonly peers: readonly ListedPeer[] }>(),
  },
  'GET /all_peers': {
    access: 'read',
    shows: {},
    summary: 'The other agents, with the field names of the original',
    answer: peerRecords,
  },
  'GET /peers_with_remote': {
    access: 'read',
    shows: {},
    summary: 'The other agents that hold connections for queries about the whole cluster',
    answer: peerRecords,
  },
  'GET /v1/election': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'The leader, the epoch, the votes and this host’s timers',
    answer: typed<ReturnType<Cluster['electionView']>>(),
  },
  'GET /v1/gossip': {
    access: 'read',
    shows: {},
    summary: 'Gossip’s own state: joins, rumours, health, packets in, out and dropped by reason',
    answer: typed<ReturnType<Cluster['gossipView']>>(),
  },
  'POST /add_host': {
    access: 'admin',
    anyType: true,
    summary: 'Introduces a host, and answers before it is reached',
    body: v.object({ addr: v.pipe(v.string('expected a text "IP:PORT"'), v.description('IP:PORT of its agent')) }),
    answer: typed<{ readonly ok: boolean }>(),
  },
} as const satisfies Contract;

type Own = typeof clusterContract;
declare module '../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

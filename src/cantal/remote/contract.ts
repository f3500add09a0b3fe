import * as v from 'valibot';
import { whole } from '../../base/schema.ts';
import { numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { querySchema } from '../messages.ts';
import type { ByHostAnswer, ClusterAnswer, MemInfo, RemoteStats } from './api.ts';
import { clusterQuerySchema, peerPartsSchema, peerValuesSchema } from './messages.ts';

const overHosts = {
  access: 'read',
  shows: {},
  // Most hosts answer within the default or not at all.
  query: { deadline_ms: v.optional(numeral(whole(1, 10_000)), '2000') },
} as const;

export const remoteContract = {
  'POST /remote/query_by_host': {
    ...overHosts,
    anyType: true,
    summary: 'A dataset for each rule from all hosts that answer in time, by their ids',
    body: querySchema,
    answer: typed<ByHostAnswer['by_host']>(),
  },
  'POST /v1/query_by_host': {
    ...overHosts,
    summary: 'A dataset for each rule from all hosts, with the source of each answer and the missing hosts',
    body: querySchema,
    answer: typed<ByHostAnswer>(),
  },
  'POST /v1/query_cluster': {
    ...overHosts,
    summary: 'Sums over hosts, as a dataset for each rule',
    body: clusterQuerySchema,
    answer: typed<ClusterAnswer>(),
  },
  'POST /v1/peer/query': {
    access: 'cluster',
    summary: 'This host’s part of /v1/query_by_host, for other agents',
    body: querySchema,
    answer: peerValuesSchema,
  },
  'POST /v1/peer/fold': {
    access: 'cluster',
    summary: 'This host’s part of /v1/query_cluster, for other agents',
    body: clusterQuerySchema,
    answer: peerPartsSchema,
  },
  'POST /start_remote': {
    access: 'admin',
    summary: 'Connects to all agents before the first query; the connections close 3 min after the last one',
    answer: typed<{ readonly ok: boolean }>(),
  },
  'GET /remote_stats': {
    access: 'read',
    shows: {},
    summary: 'Connections to the other agents, with subscriptions and newest beacons',
    answer: typed<RemoteStats>(),
  },
  'GET /remote/mem_info': {
    access: 'read',
    shows: {},
    summary: 'What the mirrors of other hosts hold; null while there are none',
    answer: typed<MemInfo | null>(),
  },
} as const satisfies Contract;

type Own = typeof remoteContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

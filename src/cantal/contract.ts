import * as v from 'valibot';
import { whole } from '../base/schema.ts';
import { noJson, numeral, typed } from '../http/declare.ts';
import type { Contract } from '../http/endpoint.ts';
import type { MemoryShare } from '../native/scanner.ts';
import type { MetricsAnswer, ProcessJson, ScrapeAnswer, StatusAnswer } from './api.ts';
import { querySchema } from './messages.ts';
import type { Dataset, Labels, TipJson } from './query/dataset.ts';
import type { SeriesAnomaly } from './shell.ts';
import type { SinkStatus } from './sinks/sinks.ts';
import type { SocketTable } from './sockets.ts';

const pattern = v.optional(v.pipe(v.string(), v.description('A regular expression that selects metrics by name')));
const timeRule = 'a time in milliseconds since 1970';
const timeMs = v.pipe(v.number(timeRule), v.finite(timeRule));
const sinks = typed<{ readonly sinks: readonly SinkStatus[] }>();

const health = {
  access: 'read',
  shows: { confined: 'whole' },
  summary: 'Status 200 while scans run, 503 when the newest is three intervals old',
  answer: typed<{ readonly ok: boolean }>(),
} as const;

export const cantalContract = {
  'GET /status': {
    access: 'read',
    shows: { confined: 'status' },
    summary: 'Version, times, duration of the scan, resource usage, health of the scanner',
    answer: typed<StatusAnswer>(),
  },
  'GET /health': health,
  'GET /v1/health': health,
  'GET /ready': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'Status 200 after the first scan while scans run',
    // On a host with verwalter, its stricter check answers with `ready`.
    answer: typed<{ readonly ok: boolean } | { readonly ready: boolean }>(),
  },
  'GET /all_processes': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'The process table of the newest scan',
    answer: typed<{ readonly boot_time: number; readonly timestamp: number; readonly all: readonly ProcessJson[] }>(),
  },
  'GET /all_sockets': {
    access: 'read',
    shows: {},
    summary: 'Current TCP and UDP sockets: statistics, servers and clients, by user and port',
    answer: typed<SocketTable>(),
  },
  'GET /v1/pss': {
    access: 'read',
    shows: {},
    summary: 'The proportional set size of a process in bytes',
    query: { pid: numeral(whole(1, 2 ** 31 - 1)) },
    answer: typed<MemoryShare & { readonly pid: number }>(),
  },
  'GET /all_metrics': {
    access: 'read',
    shows: {},
    summary: 'All values of the newest scan',
    answer: typed<{ readonly metrics: readonly (readonly [labels: Labels, timestamp: number, value: TipJson[1]])[] }>(),
  },
  'GET /v1/metrics': {
    access: 'read',
    shows: {},
    summary: 'The newest values by name',
    query: { pattern },
    answer: typed<MetricsAnswer>(),
  },
  'GET /v1/anomalies': {
    access: 'read',
    shows: {},
    summary: 'Series that behave differently from their recent past, largest score first',
    query: { pattern },
    answer: typed<{ readonly timestamp: number; readonly anomalies: readonly SeriesAnomaly[] }>(),
  },
  'GET /v1/metric_names': {
    access: 'read',
    shows: {},
    summary: 'The names of all metrics in the history, sorted',
    answer: typed<{ readonly names: readonly string[] }>(),
  },
  'POST /query': {
    access: 'read',
    shows: {},
    anyType: true,
    summary: 'A dataset of this host for each rule',
    body: querySchema,
    answer: typed<{ readonly values: Readonly<Record<string, Dataset>> }>(),
  },
  'GET /metrics': {
    access: 'read',
    shows: {},
    summary: 'The metrics for Prometheus, as OpenMetrics or text according to Accept',
    query: {
      pattern,
      processes: v.optional(v.pipe(v.string(), v.description('With "true", also the metrics of single processes'))),
    },
    answer: noJson,
  },
  'GET /metrics/node': {
    access: 'read',
    shows: {},
    summary: 'The metrics of the host for Prometheus, with the names of node_exporter',
    answer: noJson,
  },
  'GET /v1/metrics.json': {
    access: 'read',
    shows: {},
    summary: 'The newest values for scrapers, and all samples after a time',
    query: { pattern, since: v.optional(numeral(timeMs)) },
    answer: typed<ScrapeAnswer>(),
  },
  'GET /v1/sinks': {
    access: 'read',
    shows: {},
    summary: 'Receivers that are pushed to: what waits, was sent, refused and dropped, the last error',
    answer: sinks,
  },
  'GET /v1/carbon': {
    access: 'read',
    shows: {},
    summary: 'Graphite’s receivers: connected, lines queued, sent and dropped, the last error',
    answer: sinks,
  },
} as const satisfies Contract;

type Own = typeof cantalContract;
declare module '../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

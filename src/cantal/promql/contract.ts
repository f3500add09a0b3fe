// Prometheus has its own format for errors, so the parameters are plain texts here, and routes.ts checks them.
import * as v from 'valibot';
import { table } from '../../base/schema.ts';
import { described, repeated, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { Labels } from '../query/dataset.ts';
import type { Data } from './answer.ts';
import { type Metadata, questionSchema } from './messages.ts';

/** Prometheus, HTTP API, "Format overview". */
export interface Success<T> {
  readonly status: 'success';
  readonly data: T;
  readonly warnings?: readonly string[];
  readonly infos?: readonly string[];
}

const expression = v.optional(described(v.string(), 'An expression of PromQL; required'));
const time = v.optional(described(v.string(), 'Seconds since 1970, or RFC 3339'));
const selectors = { 'match[]': repeated(v.string()) };
const read = { access: 'read', shows: {} } as const;

const instant = {
  ...read,
  summary: 'PromQL at one time',
  query: { query: expression, time },
  answer: typed<Success<Data>>(),
};
const range = {
  ...read,
  summary: 'PromQL over time',
  query: {
    query: expression,
    start: time,
    end: time,
    step: v.optional(described(v.string(), 'A duration such as 15s, or seconds')),
  },
  answer: typed<Success<Data>>(),
};
const series = {
  ...read,
  summary: 'The series that fulfil a selector',
  query: selectors,
  answer: typed<Success<readonly Labels[]>>(),
};
const labels = {
  ...read,
  summary: 'The names of labels',
  query: selectors,
  answer: typed<Success<readonly string[]>>(),
};
const values = { ...labels, summary: 'The values of a label' };
const buildInfo = {
  ...read,
  summary: 'The version of Prometheus whose language is answered, as data sources ask for it',
  answer: typed<Success<Readonly<Record<string, string>>>>(),
};
const metadata = {
  ...read,
  summary: 'The type and the help text of each metric',
  query: { metric: v.optional(v.string()), limit: v.optional(v.string()) },
  answer: typed<Success<Readonly<Record<string, Metadata>>>>(),
};

function asForm<E extends object>(endpoint: E): E & { readonly form: true } {
  return { ...endpoint, form: true };
}

function ofCluster<E extends { readonly summary: string }>(endpoint: E): E {
  return { ...endpoint, summary: `Of all hosts: ${endpoint.summary}` };
}

export const promqlContract = {
  'GET /api/v1/query': instant,
  'POST /api/v1/query': asForm(instant),
  'GET /api/v1/query_range': range,
  'POST /api/v1/query_range': asForm(range),
  'GET /api/v1/series': series,
  'POST /api/v1/series': asForm(series),
  'GET /api/v1/labels': labels,
  'POST /api/v1/labels': asForm(labels),
  'GET /api/v1/label/:name/values': values,
  'GET /api/v1/status/buildinfo': buildInfo,
  'GET /api/v1/metadata': metadata,
  'GET /v1/cluster/api/v1/query': ofCluster(instant),
  'POST /v1/cluster/api/v1/query': ofCluster(asForm(instant)),
  'GET /v1/cluster/api/v1/query_range': ofCluster(range),
  'POST /v1/cluster/api/v1/query_range': ofCluster(asForm(range)),
  'GET /v1/cluster/api/v1/series': ofCluster(series),
  'POST /v1/cluster/api/v1/series': ofCluster(asForm(series)),
  'GET /v1/cluster/api/v1/labels': ofCluster(labels),
  'POST /v1/cluster/api/v1/labels': ofCluster(asForm(labels)),
  'GET /v1/cluster/api/v1/label/:name/values': ofCluster(values),
  'GET /v1/cluster/api/v1/status/buildinfo': ofCluster(buildInfo),
  'GET /v1/cluster/api/v1/metadata': ofCluster(metadata),
  'POST /v1/peer/promql': {
    access: 'cluster',
    summary: 'This host’s part of PromQL over the cluster, for other agents',
    body: v.object({
      question: questionSchema,
      /** The label `host` by id, for hosts that share their name with another. */
      renamed: table(v.string(), v.string()),
    }),
    // The kind of the question selects the schema of the items.
    answer: v.union([v.object({ part: v.array(v.unknown()) }), v.object({ refused: v.string() })]),
  },
} as const satisfies Contract;

type Own = typeof promqlContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

import * as v from 'valibot';
import type { Json } from '../../base/json.ts';
import { anyJson, text } from '../../base/schema.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { rangeParameter } from './paths.ts';

const relayed = {
  access: 'read',
  // The endpoint whose path is passed on decides what a limited reader sees.
  shows: {},
  /** All other parameters are passed on. */
  query: { [rangeParameter]: v.optional(text(/^\d{1,15}-\d{0,15}$/, 'FIRST-LAST')) },
  answer: typed<Json>(),
} as const;

export const hostPagesContract = {
  'GET /v1/hosts/:host/*path': {
    ...relayed,
    summary: 'The answer of another host to a request of its pages; needs a token',
  },
  'POST /v1/hosts/:host/*path': {
    ...relayed,
    summary: 'The answer of another host to /query; needs a token',
    body: v.optional(anyJson),
  },
} as const satisfies Contract;

type Own = typeof hostPagesContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

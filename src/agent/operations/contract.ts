import * as v from 'valibot';
import { describedAs } from '../../base/schema.ts';
import { numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { drainKind } from '../drain/model/api.ts';
import { drainInput } from '../drain/model/input.ts';
import type { OperationsView } from './api.ts';
import { featureInputs } from './features.generated.ts';
import { callSchema, personSchema, relayedSchema, startSchema, summarySchema, viewSchema } from './messages.ts';

const starts = Object.entries({ ...featureInputs, [drainKind]: drainInput }).map(([kind, input]) =>
  v.object({ ...startSchema.entries, kind: v.literal(kind), input }),
);

export const operationsContract = {
  'GET /v1/operations': {
    access: 'read',
    shows: { confined: 'operations' },
    summary: 'The running and the recent long operations',
    answer: typed<OperationsView>(),
  },
  'POST /v1/operations': {
    access: 'act',
    byRole: true,
    summary: 'Starts an operation, or names an equal one that runs',
    body: describedAs(v.object(startSchema.entries), v.variant('kind', starts)),
    answer: summarySchema,
  },
  'GET /v1/operations/:id': {
    access: 'act',
    byRole: true,
    unshared: true,
    summary: 'The steps, progress, output and result of an operation',
    query: { from: v.pipe(v.optional(numeral(), '0'), v.description('The number of the first line')) },
    answer: viewSchema,
  },
  'POST /v1/operations/:id/cancel': {
    access: 'act',
    byRole: true,
    summary: 'Asks an operation to end',
    body: personSchema,
    answer: summarySchema,
  },
  'POST /v1/peer/operations': {
    access: 'cluster',
    summary: 'Requests for operations that other agents pass on to the leader',
    body: callSchema,
    /** Null: this host is not the leader. */
    answer: v.nullable(relayedSchema),
  },
} as const satisfies Contract;

type Own = typeof operationsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

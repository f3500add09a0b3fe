import type { ExecutionResult } from 'graphql';
import * as v from 'valibot';
import { describedAs } from '../../base/schema.ts';
import { noJson, typed } from '../declare.ts';
import type { Contract } from '../endpoint.ts';
import { operationSchema } from './messages.ts';

const operation = {
  access: 'read',
  // The client chooses the shape of the answer, so the resolvers hide the arguments of processes themselves.
  shows: {},
  // GraphQL has its own format for errors, so the handler parses the body.
  body: describedAs(v.unknown(), operationSchema),
  answer: typed<Pick<ExecutionResult, 'data'> & { readonly errors?: readonly { readonly message: string }[] }>(),
} as const;

const file = { access: 'read', shows: {}, answer: noJson } as const;
const script = { ...file, summary: 'The script of the page to try GraphQL' };
const style = { ...file, summary: 'The style of the page to try GraphQL' };

/** The paths without /v1 are cantal's, the others verwalter's. */
export const graphqlContract = {
  'POST /graphql': { ...operation, summary: 'Metrics and processes with GraphQL; subscriptions need a WebSocket' },
  'GET /graphiql': { ...file, summary: 'A page to try GraphQL on /graphql' },
  'GET /graphiql/explorer-js': script,
  'GET /graphiql/explorer-css': style,
  'POST /v1/graphql': { ...operation, summary: 'The status of this host with GraphQL; subscriptions need a WebSocket' },
  'GET /v1/graphiql': { ...file, summary: 'A page to try GraphQL on /v1/graphql' },
  'GET /v1/graphiql/explorer-js': script,
  'GET /v1/graphiql/explorer-css': style,
} as const satisfies Contract;

type Own = typeof graphqlContract;
declare module '../endpoint.ts' {
  interface Endpoints extends Own {}
}

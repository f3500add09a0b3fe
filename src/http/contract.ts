import { typed } from './declare.ts';
import type { Contract } from './endpoint.ts';
import type { Route, Stream } from './route.ts';

interface Index {
  readonly routes: readonly Pick<Route, 'method' | 'path' | 'access' | 'summary'>[];
  readonly streams: readonly Pick<Stream, 'path' | 'summary'>[];
}

export const indexContract = {
  'GET /v1': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'The routes and streams of this agent',
    answer: typed<Index>(),
  },
} as const satisfies Contract;

type Own = typeof indexContract;
declare module './endpoint.ts' {
  interface Endpoints extends Own {}
}

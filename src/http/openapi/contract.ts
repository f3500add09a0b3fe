import { typed } from '../declare.ts';
import type { Contract } from '../endpoint.ts';

export const openApiContract = {
  'GET /v1/openapi.json': {
    access: 'read',
    shows: { confined: 'whole' },
    summary: 'This description of the API, in OpenAPI 3.1',
    answer: typed<object>(),
  },
} as const satisfies Contract;

type Own = typeof openApiContract;
declare module '../endpoint.ts' {
  interface Endpoints extends Own {}
}

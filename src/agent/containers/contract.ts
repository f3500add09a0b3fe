import * as v from 'valibot';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { restartAnswer } from '../../lithos/tree/messages.ts';
import type { ContainerStatus, RestartAnswer } from '../../lithos/tree/status.ts';
import type { ContainerReport } from '../overview/api.ts';

export interface RestartBegun extends RestartAnswer {
  readonly host: string;
}

export const containersContract = {
  'POST /v1/restart/*name': {
    access: 'act',
    byRole: true,
    summary: 'Restarts the container SANDBOX/PROCESS.N',
    query: { host: v.optional(v.pipe(v.string(), v.description('Needed if several hosts have such a container.'))) },
    answer: typed<RestartBegun>(),
  },
  'GET /v1/restart/*name': {
    // Not `read`, because identical read requests share a response for up to 2 s.
    access: 'act',
    byRole: true,
    summary: 'The state of the container SANDBOX/PROCESS.N on a host, to follow its restart',
    query: { host: v.optional(v.string()) },
    answer: typed<{ readonly host: string; readonly container: ContainerStatus | ContainerReport | null }>(),
  },
  'POST /v1/peer/restart': {
    access: 'cluster',
    summary: 'Restarts a container of this host for another agent, which has checked the token of the sender',
    body: v.object({ name: v.string(), principal: v.string(), remoteAddress: v.string() }),
    answer: restartAnswer,
  },
} as const satisfies Contract;

type Own = typeof containersContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

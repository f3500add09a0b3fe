import * as v from 'valibot';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { dangers, type RemovalAnswer } from './api.ts';
import { removalSchema } from './records.ts';

export const removalContract = {
  'GET /v1/forgotten': {
    access: 'read',
    shows: {},
    summary: 'The hosts that were removed from the cluster',
    answer: v.object({ nodes: v.array(v.object({ id: v.string(), ...removalSchema.entries })) }),
  },
  'POST /v1/forget': {
    access: 'admin',
    summary: 'Removes a host, so that it does not count towards the majority, or takes it back',
    body: v.object({
      node: v.pipe(v.string(), v.description('The hostname or the machine id')),
      undo: v.optional(v.boolean(), false),
      accept: v.optional(
        v.pipe(v.array(v.picklist(dangers)), v.description('The dangers that earlier refusals have named')),
        [],
      ),
    }),
    answer: typed<RemovalAnswer>(),
  },
} as const satisfies Contract;

type Own = typeof removalContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

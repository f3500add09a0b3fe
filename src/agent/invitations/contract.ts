import * as v from 'valibot';
import { whole } from '../../base/schema.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { joinAnswerSchema, joinRequestSchema } from './messages.ts';
import { invitationSchema, maxHosts } from './records.ts';

interface Invited {
  readonly invitation: string;
  /** Milliseconds since the epoch. */
  readonly expires: number;
  readonly hosts: number;
  /** The hosts that learn it later. */
  readonly untold: readonly string[];
}

export const invitationsContract = {
  'POST /v1/peer/call-back': {
    access: 'cluster',
    summary: 'Whether this host can connect to the host with this machine id',
    body: v.object({ id: v.string() }),
    answer: v.object({ error: v.nullable(v.string()) }),
  },
  'POST /v1/invite': {
    access: 'admin',
    summary: 'Creates an invitation that lets new hosts join within an hour',
    body: v.object({ hosts: v.nullish(whole(1, maxHosts), 1) }),
    answer: typed<Invited>(),
  },
  'POST /v1/join': {
    access: 'open',
    summary: 'Gives the cluster key to a new host that proves to have an invitation (stellwerk setup --join)',
    body: joinRequestSchema,
    answer: joinAnswerSchema,
  },
  'POST /v1/peer/admit': {
    access: 'cluster',
    summary: 'Whether a host may join, decided by the leader',
    body: v.object({
      name: v.string(),
      host: v.object({ hostname: v.string(), machineId: v.string() }),
      record: invitationSchema,
    }),
    answer: v.variant('kind', [
      v.object({ kind: v.literal('admitted'), record: invitationSchema }),
      v.object({ kind: v.literal('refused'), status: v.picklist([409, 410]), error: v.string() }),
    ]),
  },
} as const satisfies Contract;

type Own = typeof invitationsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

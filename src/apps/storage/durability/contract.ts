import * as v from 'valibot';
import { type Parsed, whole } from '../../../base/schema.ts';
import type { Contract } from '../../../http/endpoint.ts';

const releaseRequest = v.object({
  hostId: v.string(),
  volume: v.string(),
  id: v.string(),
  /** Only a host of the preceding release reads it. */
  lease: v.optional(v.string()),
  /** 0 releases nothing, and only asks whether the host still has the volume. */
  epoch: whole(),
});

export type ReleaseRequest = Parsed<typeof releaseRequest>;

export const durabilityContract = {
  'POST /v1/peer/log-release': {
    access: 'cluster',
    summary: 'The vote of this host that a database need not wait for the receiver of its log',
    body: releaseRequest,
    answer: v.boolean(),
  },
} as const satisfies Contract;

type Own = typeof durabilityContract;
declare module '../../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

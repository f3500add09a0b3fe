import * as v from 'valibot';
import type { Contract } from '../../http/endpoint.ts';

/** `readRecords` verifies each record on its own, so that a wrong one does not hold back the others. */
const records = v.optional(v.array(v.unknown()));

/** In the answer to a change of records: the hosts that get it only when they return. */
export interface Untold {
  readonly untold: readonly string[];
}

export const recordsContract = {
  'POST /v1/peer/records': {
    access: 'cluster',
    summary: 'Takes shared records from another agent, and answers with all records if its digest differs',
    body: v.object({ digest: v.optional(v.string()), records }),
    answer: v.object({ records }),
  },
} as const satisfies Contract;

type Own = typeof recordsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

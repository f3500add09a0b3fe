import * as v from 'valibot';
import { whole } from '../../base/schema.ts';
import { numeral, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { groupings, type UsageHistory } from './answer.ts';
import { resources } from './record.ts';

export interface TopAnswer {
  readonly from: number;
  readonly to: number;
  readonly machine: {
    readonly cpu_percent: number | null;
    readonly memory_used: number | null;
    readonly memory_total: number | null;
  };
  readonly processes: readonly TopProcess[];
}

export interface TopProcess {
  readonly pid: number;
  readonly name: string;
  readonly cmdline: string;
  readonly uid: number;
  readonly user: string | null;
  readonly cgroup: string | null;
  readonly container: string | null;
  readonly runtime: string | null;
  readonly start_timestamp: number;
  readonly running: boolean;
  readonly first_seen: number;
  readonly last_seen: number;
  readonly highest_at: number;
  readonly rss: number;
  /** Of one core. */
  readonly cpu_percent: number | null;
  readonly disk_bps: number | null;
  readonly network_bps: number | null;
  readonly num_fds: number | null;
}

const by = v.optional(v.picklist(resources, `one of ${resources.join(', ')}`), 'memory');
const timeMs = v.optional(numeral(v.pipe(whole(), v.description('Milliseconds since the epoch'))));

export const topContract = {
  'GET /v1/top': {
    access: 'read',
    shows: { hasValues: true },
    summary: 'The largest consumers now or between two times, including processes that have ended',
    query: { by, from: timeMs, to: timeMs, limit: v.optional(numeral(whole(1, 100)), '20') },
    answer: typed<TopAnswer>(),
  },
  'GET /v1/top/history': {
    access: 'read',
    shows: {},
    summary: 'The usage of the largest programs or cgroups over time',
    query: { by, group: v.optional(v.picklist(groupings, `one of ${groupings.join(', ')}`), 'program') },
    answer: typed<UsageHistory>(),
  },
} as const satisfies Contract;

type Own = typeof topContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

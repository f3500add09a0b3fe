import * as v from 'valibot';
import { schemaOf, table, text } from '../../base/schema.ts';
import { parseJoin } from '../../cluster/discovery.ts';
import type { DatacentersView, DealView, LinkView } from '../../datacenters/api.ts';
import { type SiteFigures, siteNamePattern, siteNameRule } from '../../datacenters/report.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { Stored } from './records.ts';

const texts = v.array(v.string());
const numbers = table(v.string(), v.number());
const measured = v.nullable(v.number());
const usage = v.nullable(v.object({ total: v.number(), used: v.number() }));

const figures = schemaOf<SiteFigures>()(
  v.object({
    leader: v.string(),
    nodes: v.object({ known: v.number(), alive: v.number() }),
    cpu: usage,
    memory: usage,
    errors: v.number(),
    first_error: v.exactOptional(v.string()),
    dns: v.exactOptional(v.object({ names: texts, addresses: texts })),
    apps: v.exactOptional(
      table(
        v.string(),
        v.object({ images: v.string(), commit: v.exactOptional(v.string()), jobs: v.exactOptional(v.string()) }),
      ),
    ),
    roles: table(v.string(), numbers),
  }),
);

const link = schemaOf<LinkView>()(
  v.object({
    silent_ms: v.number(),
    heard_us_ms: measured,
    heard_by: numbers,
    rtt_ms: measured,
    skew_ms: measured,
    silences: v.number(),
    bytes_sent: v.number(),
    bytes_received: v.number(),
    problem: v.nullable(v.string()),
  }),
);

const deal = schemaOf<DealView>()(
  v.object({
    role: v.string(),
    lender: v.string(),
    borrower: v.string(),
    asked: v.number(),
    granted: v.number(),
    for_ms: measured,
    renewed_ms: v.number(),
  }),
);

const view = schemaOf<DatacentersView>()(
  v.object({
    self: v.nullable(v.string()),
    sites: v.array(
      v.object({
        name: v.string(),
        state: v.picklist(['here', 'reachable', 'leaderless', 'silent', 'incompatible']),
        lost: v.boolean(),
        version: v.nullable(v.string()),
        figures: v.nullable(figures),
        age_ms: measured,
        stale: v.boolean(),
        link: v.nullable(link),
      }),
    ),
    deals: v.array(deal),
    problems: texts,
    refused: v.number(),
  }),
);

const siteName = v.pipe(v.string(siteNameRule), v.regex(siteNamePattern, siteNameRule));
const key = text(/^([0-9a-f]{2}){16,64}$/, '32 to 128 hex digits; stellwerk sites key prints the key of a data centre');
const target = v.pipe(
  v.string(),
  // A file would let the holder of a token read lines of any file in the problems of the links.
  v.check(
    (each) => !each.startsWith('@') && parseJoin(each) !== null,
    ({ input }) => `${input}: expected HOST or HOST:PORT`,
  ),
);

interface LinkAnswer extends Stored {
  /** The agent's options name the data centre. They take precedence. */
  readonly byOptions: string | null;
  readonly port: number;
  /** Nodes that get the change when they are reachable. */
  readonly untold: readonly string[];
}

export const datacentersContract = {
  'GET /v1/datacenters': {
    access: 'read',
    shows: { confined: 'datacenters' },
    summary: 'All data centres: state, figures, links, requests and grants',
    answer: typed<DatacentersView>(),
  },
  'GET /v1/peer/datacenters': {
    access: 'cluster',
    summary: 'The links to other data centres, for the other agents of this one',
    answer: view,
  },
  'POST /v1/link': {
    access: 'admin',
    summary: 'Changes the settings of the links to other data centres, and returns them with their keys',
    body: v.object({
      name: v.optional(siteName),
      key: v.optional(v.pipe(key, v.description('Becomes the first key'))),
      dropOldKeys: v.optional(v.boolean()),
      join: v.optional(v.array(target)),
      leave: v.optional(texts),
      forget: v.optional(v.array(siteName)),
      off: v.optional(v.boolean()),
    }),
    answer: typed<LinkAnswer>(),
  },
} as const satisfies Contract;

type Own = typeof datacentersContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

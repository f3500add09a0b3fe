import * as v from 'valibot';
import type { Untold } from '../../agent/records/contract.ts';
import { appName } from '../../apps/model/name-schemas.ts';
import { text } from '../../base/schema.ts';
import { typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import { type AddedDrain, type DrainsAnswer, drainNamePattern } from './api.ts';
import { lossSchema } from './stored.ts';

const maxApps = 100;
const appsText = `expected 1 to ${maxApps} names such as shop or shop_staging`;
const apps = v.pipe(v.array(appName, appsText), v.minLength(1, appsText), v.maxLength(maxApps, appsText));

export const drainsContract = {
  'GET /v1/log-drains': {
    access: 'read',
    shows: {},
    summary: 'The log drains without their credentials, the progress of each host, and the key that seals a URL',
    answer: typed<DrainsAnswer>(),
  },
  'POST /v1/log-drains': {
    // A drain gets the output of all apps that it names.
    access: 'admin',
    summary: 'Tests and stores a log drain, or removes it',
    body: v.variant('remove', [
      v.object({
        remove: v.optional(v.literal(false)),
        name: v.nullish(text(drainNamePattern, 'at most 32 lower-case letters, digits and dashes'), null),
        apps: v.nullish(apps, null),
        requests: v.optional(v.boolean(), true),
        sealed: v.string(),
        test: v.optional(v.boolean(), true),
      }),
      v.object({ remove: v.literal(true), name: v.string() }),
    ]),
    answer: typed<(AddedDrain | { readonly name: string }) & Untold>(),
  },
  'GET /v1/peer/log-drains': {
    access: 'cluster',
    summary: 'The progress of the log drains on this host',
    answer: v.object({
      drains: v.array(
        v.object({
          name: v.string(),
          sent: v.number(),
          waiting: v.number(),
          loss: v.nullable(lossSchema),
          error: v.nullable(v.string()),
        }),
      ),
    }),
  },
} as const satisfies Contract;

type Own = typeof drainsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

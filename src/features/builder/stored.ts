import * as v from 'valibot';
import { type Parsed, schemaOf, table, text, whole } from '../../base/schema.ts';
import { jsonFile } from '../../formats/json-file.ts';
import type { BuildSummary } from './api.ts';
import { sourceSchema } from './messages.ts';

export const summaryEntries = {
  id: text(/^[0-9a-f]{12}$/),
  host: v.string(),
  app: v.string(),
  by: v.string(),
  source: sourceSchema,
  queuedMs: whole(),
  startedMs: v.nullable(v.number()),
  endedMs: v.nullable(v.number()),
  exit: v.nullable(whole()),
  error: v.nullable(v.string()),
  cause: v.nullable(v.picklist(['memory', 'disk', 'time', 'unavailable', 'lost', 'abandoned', 'cancelled'])),
  release: v.nullable(v.number()),
};

export const summarySchema = schemaOf<BuildSummary>()(v.object(summaryEntries));

export const buildFile = jsonFile('build', summarySchema);

/** A cache with this entry is deleted before its next use. */
export const staleCache = { wasDeployed: false, thefts: -1 };

export const cachesSchema = table(
  v.string(),
  v.fallback(v.object({ wasDeployed: v.boolean(), thefts: v.number() }), staleCache),
);

/** By the name of an app that has used the builder of this host. */
export type Caches = Parsed<typeof cachesSchema>;

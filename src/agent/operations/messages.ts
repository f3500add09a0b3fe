// What clients ask of operations, and how other agents pass that on to the leader.
import * as v from 'valibot';
import type { JsonObject } from '../../base/json.ts';
import { anyObject, describedAs, type Parsed, parse, type Schema, schemaOf, text, whole } from '../../base/schema.ts';
import { type Grant, tokenRoles } from '../../http/access/rights.ts';
import type { JsonReply, Refusal } from '../../http/route.ts';
import type { OperationSummary, OperationView } from './api.ts';
import { bytesOf, maxStateBytes } from './state.ts';

const texts = v.array(v.string());

const grant = schemaOf<Grant>()(
  v.object({
    role: v.picklist(tokenRoles),
    schedulerRoles: v.nullable(texts),
    logs: v.optional(v.union([texts, v.literal('all')])),
    sees: v.optional(texts),
    build: v.optional(v.string()),
  }),
);

export const starterSchema = v.object({ principal: v.string(), grant });

export const outputEntries = {
  lines: v.array(
    v.object({
      text: v.string(),
      facts: v.optional(
        describedAs(
          v.custom<object>((value) => typeof value === 'object'),
          v.looseObject({}),
        ),
      ),
    }),
  ),
  from: whole(),
};

/** The summary of an operation, with further fields. */
export function summaryWith<More extends v.ObjectEntries>(more: More) {
  const entries = {
    id: v.string(),
    kind: v.string(),
    title: v.string(),
    by: v.string(),
    startedMs: whole(),
    steps: texts,
    cancelledBy: v.nullable(v.string()),
    isCancelled: v.boolean(),
    exit: v.nullable(whole()),
    endedMs: v.nullable(v.number()),
  };
  const absent = v.optional(v.never());
  return v.union([
    v.object({ ...entries, app: v.string(), host: absent, ...more }),
    v.object({ ...entries, host: v.string(), app: absent, ...more }),
  ]);
}

export const summarySchema = schemaOf<OperationSummary>()(summaryWith({}));

export const viewSchema = schemaOf<OperationView>()(
  summaryWith({
    ...outputEntries,
    progress: v.nullable(
      v.object({ text: v.string(), bytes: v.optional(v.number()), totalBytes: v.optional(v.number()) }),
    ),
    error: v.nullable(v.string()),
    runsOn: v.nullable(v.string()),
  }),
);

export const personSchema = v.object({
  by: v.optional(v.pipe(v.string(), v.description('The name of the person, if the token has none'))),
});

/** Only the leader parses it by the schema of its kind, because the leader may know kinds that this host does not. */
const input: Schema<JsonObject> = v.pipe(
  anyObject,
  v.check((given) => bytesOf(given) <= maxStateBytes, `expected an object of at most ${maxStateBytes} bytes`),
);

export const startSchema = v.object({
  id: v.pipe(
    text(/^[0-9a-f]{12}$/, '12 hex digits'),
    v.description('The client chooses it, so that it can repeat a request whose answer was lost'),
  ),
  kind: v.string(),
  input,
  ...personSchema.entries,
});

export const callSchema = v.object({
  ...starterSchema.entries,
  verb: v.picklist(['start', 'follow', 'cancel']),
  id: v.string(),
  from: whole(),
  body: v.optional(v.unknown()),
});

/** Each can be repeated. */
export type Call = Parsed<typeof callSchema>;

/** The reply to a request that an agent has passed on. It is wrapped, so that a refusal differs from a failed transfer. */
export const relayedSchema = v.object({ status: whole(200, 599), json: v.unknown() });

const refusal = v.looseObject({ error: v.string(), code: v.exactOptional(v.string()) });

export type Relayed<S extends v.GenericSchema> = JsonReply<Parsed<S>> | JsonReply<Refusal>;

/** Throws `BadInput`. */
export function unwrapped<S extends v.GenericSchema>(
  answer: S,
  { status, json }: Parsed<typeof relayedSchema>,
): Relayed<S> {
  return status < 400 ? { status, json: parse(answer, json) } : { status, json: parse(refusal, json) };
}

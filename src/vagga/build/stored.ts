// The start of a command must not load this file. So store/build-file.ts checks the files that each start reads.
import * as v from 'valibot';
import { type Parsed, schemaOf, table, whole } from '../../base/schema.ts';
import type { Field } from '../version/field.ts';

const at = v.object({ step: v.string(), command: v.string() });
const name = v.string();

/** The fields of the version of a build. */
export const fieldsSchema = v.array(
  schemaOf<Field>()(
    v.variant('kind', [
      v.object({ kind: v.literal('command'), at }),
      v.object({ kind: v.literal('value'), at, key: v.string(), value: v.string(), file: v.nullable(v.string()) }),
      v.object({ kind: v.literal('list'), at, key: v.string(), values: v.array(v.string()) }),
      v.object({ kind: v.literal('content'), at, name, size: whole(), digest: v.string() }),
      v.object({
        kind: v.literal('file'),
        at,
        name,
        attributes: table(v.string(), v.string()),
        size: whole(),
        digest: v.nullable(v.string()),
      }),
      v.object({ kind: v.literal('files'), at, name, entries: whole(), bytes: whole() }),
    ]),
  ),
);

export const projectWritesSchema = v.array(
  v.object({
    /** Its title. */
    step: v.string(),
    paths: v.array(v.string()),
  }),
);

/** What a step has written below /work. */
export type ProjectWrite = Parsed<typeof projectWritesSchema>[number];

export const layerSchema = v.object({
  key: v.nullable(v.string()),
  below: v.nullable(v.string()),
  /** The number of layers below it. */
  depth: whole(),
  /** The result of `packState`. */
  state: v.string(),
  step: v.string(),
  entries: whole(),
  bytes: whole(),
  /** Detects damage: roots share files with the layer, so writing to a root changes the layer too. */
  fingerprint: v.string(),
});

export type Layer = Parsed<typeof layerSchema>;

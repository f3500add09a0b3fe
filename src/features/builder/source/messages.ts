// The header of a source, as the program `deploy` reads it.
import * as v from 'valibot';
import { schemaOf, table, whole } from '../../../base/schema.ts';
import type { SourceHeader } from './header.ts';

const list = v.optional(v.array(v.string()));
const texts = table(v.string(), v.string());

export const headerSchema = schemaOf<SourceHeader>()(
  v.object({
    folder: v.string(),
    named: v.optional(v.string()),
    selection: v.object({
      ...{ file: list, envFile: list, profile: list, without: list },
      image: v.optional(v.string()),
      environment: v.optional(texts),
    }),
    variables: texts,
    buildSecrets: texts,
    logins: table(v.string(), v.union([v.object({ auth: v.string() }), v.object({ identitytoken: v.string() })])),
    answers: texts,
    reading: texts,
    dropped: v.array(whole()),
    added: v.array(
      v.variant('kind', [
        v.object({ path: v.string(), kind: v.literal('file'), mode: whole(), size: whole(), mtimeMs: v.number() }),
        v.object({ path: v.string(), kind: v.literal('folder'), mode: whole() }),
        v.object({ path: v.string(), kind: v.literal('link'), target: v.string() }),
      ]),
    ),
  }),
);

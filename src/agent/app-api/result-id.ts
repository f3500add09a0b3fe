// The id of a result describes the change. So no host stores anything, and each one can answer for it.
import * as v from 'valibot';
import { tryParseJson } from '../../base/json.ts';
import { type Parsed, text, tryParse, whole } from '../../base/schema.ts';

/** When the leader has accepted the change, and the first revision of the app that includes it. */
const sent = { atMs: whole(), revision: whole() };

const changeSchema = v.variant('kind', [
  v.object({ kind: v.literal('done') }),
  /** A secret of an app that has no release yet. */
  v.object({ kind: v.literal('stored') }),
  v.object({ kind: v.literal('build'), host: text(/^\w[\w.-]*$/), id: text(/^\w+$/) }),
  v.object({ kind: v.literal('update'), ...sent, update: whole(), release: whole(), id: v.nullable(v.string()) }),
  /** The change replaces the instances that have started until `oldMs`. */
  v.object({ kind: v.literal('instances'), ...sent, processes: v.array(v.string()), oldMs: v.number() }),
  v.object({ kind: v.literal('run'), ...sent, token: v.string() }),
]);

export type Change = Parsed<typeof changeSchema>;
export type ChangeOf<Kind> = Extract<Change, { readonly kind: Kind }>;

export function resultIdOf(change: Change): string {
  return Buffer.from(JSON.stringify(change)).toString('base64url');
}

export function changeIn(id: string): Change | undefined {
  return tryParse(changeSchema, tryParseJson(Buffer.from(id, 'base64url').toString()));
}

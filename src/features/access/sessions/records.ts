import * as v from 'valibot';
import { type Parsed, table, text, whole } from '../../../base/schema.ts';
import { recordKind } from '../../../formats/record-kind.ts';

const words = text(/^[ -~]{0,64}$/);

const entry = v.object({
  sinceMs: whole(),
  usedMs: whole(),
  address: words,
  browser: words,
  isPublished: v.boolean(),
  /** A short signature. It shows whether the token, the cluster key and the address of the session are still valid. */
  tag: words,
});

/** The open sessions of a name, and its `Endings`. */
const ledger = v.object({ open: v.array(entry), ended: table(text(/^\d{1,15}$/), whole()), endedUpTo: whole() });

export type Entry = Parsed<typeof entry>;
export type Ledger = Parsed<typeof ledger>;

/** By the name of a token. */
export const sessionRecords = recordKind('sessions', ledger, 24 * 1024);

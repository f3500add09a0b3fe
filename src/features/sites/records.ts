import * as v from 'valibot';
import { orNull, validItems } from '../../base/lenient.ts';
import type { Parsed } from '../../base/schema.ts';
import { singleRecord } from '../../formats/record-kind.ts';

const texts = v.fallback(validItems(v.string()), []);

/** Each field stands alone, because the next change would otherwise replace the name and the keys. */
const link = v.object({
  name: orNull(v.string()),
  /** In hex. The first one dials. */
  keys: texts,
  /** HOST:PORT */
  targets: texts,
  forgotten: texts,
});

export type Stored = Parsed<typeof link>;

export const unlinked: Stored = { name: null, keys: [], targets: [], forgotten: [] };

/** `stellwerk sites` sets it. */
export const linkRecord = singleRecord('datacenter/self', link);

import * as v from 'valibot';
import { validItems } from '../../base/lenient.ts';
import { recordKind } from '../../formats/record-kind.ts';

export const removalSchema = v.object({
  /** Empty, or 0 for `at`: not known. */
  hostname: v.fallback(v.string(), ''),
  at: v.fallback(v.number(), 0),
  /** The number of hosts after the removal. */
  remaining: v.fallback(v.optional(v.number()), undefined),
  /** Of some remaining hosts. */
  addresses: v.fallback(validItems(v.string()), []),
});

/** The removed hosts by machine id. Any value counts, because such a host would otherwise vote again. */
export const removedRecords = recordKind(
  'forgotten',
  v.fallback(removalSchema, { hostname: '', at: 0, addresses: [] }),
);

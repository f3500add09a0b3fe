import * as v from 'valibot';
import { isObject } from '../../base/json.ts';
import { schemaOf } from '../../base/schema.ts';
import { presentDrain } from '../../formats/reboot-marks.ts';
import { recordKind } from '../../formats/record-kind.ts';
import type { RebootMark } from '../drain/model/api.ts';

export const rebootMarkSchema = schemaOf<RebootMark>()(v.object({ boot: v.nullable(v.string()) }));

/** The drained hosts by machine id. Any value counts, because such a host would otherwise get work. */
export const drainedRecords = recordKind(
  'drained',
  v.pipe(
    v.unknown(),
    v.transform((value): unknown => presentDrain(isObject(value) ? value : {})),
    v.object({
      hostname: v.fallback(v.nullable(v.string()), null),
      reason: v.fallback(v.string(), ''),
      reboot: v.fallback(v.nullable(rebootMarkSchema), null),
      at: v.fallback(v.nullable(v.number()), null),
      by: v.fallback(v.nullable(v.string()), null),
    }),
  ),
);

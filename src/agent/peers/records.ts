import * as v from 'valibot';
import { isObject } from '../../base/json.ts';
import { orNull } from '../../base/lenient.ts';
import { presentDrain } from '../../formats/reboot-marks.ts';
import { recordKind } from '../../formats/record-kind.ts';
import { rebootMarkSchema } from '../drain/model/input.ts';

/** The drained hosts by machine id. Any value counts, because such a host would otherwise get work. */
export const drainedRecords = recordKind(
  'drained',
  v.pipe(
    v.unknown(),
    v.transform((value): unknown => presentDrain(isObject(value) ? value : {})),
    v.object({
      hostname: orNull(v.string()),
      reason: v.fallback(v.string(), ''),
      reboot: orNull(rebootMarkSchema),
      at: orNull(v.number()),
      by: orNull(v.string()),
    }),
  ),
);

import * as v from 'valibot';
import { table, whole } from '../../../base/schema.ts';

/**
 * `released-logs.json`. The id of a volume has its last released epoch; all earlier ones count as released too. `ID sealed` has
 * its last sealed epoch, and `ID sealed for` the generation that continues that one. `ID fenced` has the generation whose
 * server on this host gets no clients.
 */
export const ballotsSchema = table(v.string(), whole(Number.MIN_SAFE_INTEGER));

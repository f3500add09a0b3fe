import * as v from 'valibot';
import { table, whole } from '../../../base/schema.ts';

/** `released-logs.json`, by the id of a volume: the last released epoch. All earlier ones count as released too. */
export const releasedSchema = table(v.string(), whole(Number.MIN_SAFE_INTEGER));

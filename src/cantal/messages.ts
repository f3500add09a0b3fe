import * as v from 'valibot';
import { table } from '../base/schema.ts';

/** Rules by id. query/rule.ts checks each rule, and names the place of a mistake. */
export const rulesSchema = table(v.string(), v.unknown());

/** The body of a query, and each message of a client of /v1/stream. */
export const querySchema = v.object({ rules: rulesSchema });

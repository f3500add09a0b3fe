import * as v from 'valibot';
import { table } from '../../../base/schema.ts';

/** `lease-votes.json`: the last lease of each volume for which this host has voted. A damaged name stands for any lease. */
export const votesSchema = table(v.string(), v.fallback(v.string(), ''));

import * as v from 'valibot';
import { schemaOf, text } from '../../../base/schema.ts';
import type { DrainInput, RebootMark } from './api.ts';

export const rebootMarkSchema = schemaOf<RebootMark>()(v.object({ boot: v.nullable(v.string()) }));

export const drainInput = schemaOf<DrainInput>()(
  v.object({
    host: text(/^.{1,253}$/, 'the name of a host'),
    reason: v.optional(v.string()),
    reboot: v.exactOptional(rebootMarkSchema),
    stopRest: v.optional(v.boolean(), false),
    keepVolumes: v.optional(v.boolean(), false),
    discardFiles: v.exactOptional(v.literal(true)),
    deadlineMs: v.pipe(v.number(), v.minValue(0)),
  }),
);

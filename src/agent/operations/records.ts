import * as v from 'valibot';
import { operationsKind } from '../../apps/model/records-files.ts';
import { schemaOf } from '../../base/schema.ts';
import { recordKind } from '../../formats/record-kind.ts';
import { outputEntries, starterSchema, summaryWith } from './messages.ts';
import type { Operation } from './state.ts';

const operation = schemaOf<Operation>()(
  summaryWith({
    ...outputEntries,
    starter: starterSchema,
    // The kind has the schemas of these two.
    input: v.unknown(),
    checkpoint: v.unknown(),
    claim: v.nullable(v.string()),
    error: v.nullable(v.string()),
    activeMs: v.number(),
  }),
);

/** By slot. */
export const operationRecords = recordKind(operationsKind, operation, 46 * 1024);

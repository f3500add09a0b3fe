// The drains of the cluster, which all hosts hold as shared records.
import * as v from 'valibot';
import type { RecordStore } from '../../agent/records/store.ts';
import type { Parsed } from '../../base/schema.ts';
import { recordKind, sealedMaxBytes } from '../../formats/record-kind.ts';
import { isSelected } from './reading/entry.ts';
import { selectionSchema } from './stored.ts';

const drain = v.object({
  ...selectionSchema.entries,
  origin: v.string(),
  /** The `Target`. A replacement of the keys finds it by this name. */
  sealed: v.string(),
  /** Outlasts a change of the settings, and so tells whether a stored position belongs to this drain. */
  addedAt: v.number(),
  /** When logs were last added to the selection. A host without a position in a log begins at this time. */
  selectedAt: v.number(),
  /** Of the latest change. */
  at: v.number(),
  by: v.string(),
});

export const drainRecords = recordKind('log-drains', drain, sealedMaxBytes);

export type StoredDrain = Parsed<typeof drain> & { readonly name: string };

export function storedDrains(records: Pick<RecordStore, 'all'>): readonly StoredDrain[] {
  return [...drainRecords.all(records)].map(([name, value]) => ({ name, ...value }));
}

export function drainsRequestsOf(records: Pick<RecordStore, 'all'>, app: string): boolean {
  return storedDrains(records).some((each) => isSelected(each, { app, container: null }));
}

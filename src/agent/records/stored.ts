// The format of records.json: `{"version": 1, "records": [{key, value, at, mac, macs?}]}`. `mac` is the signature of the
// first cluster key, and `macs` has those of the others. So the records stay valid with any one of these keys.

import * as v from 'valibot';
import { canonicalJson } from '../../base/canonical-json.ts';
import { isObject } from '../../base/json.ts';
import { builderRecord } from '../../features/builder/model/settings-key.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { isNewer, macOf, readRecords, type SharedRecord, type SharedRecords } from './merge.ts';

/** An entry that is no valid record is kept too, because another key or a repair may make it one. */
const recordsFile = jsonFile('records', v.object({ records: v.array(v.unknown()) }));

/** Throws if the text is no file of records. */
export function entriesOfText(text: string): readonly unknown[] {
  return recordsFile.parse(text).records;
}

export function textOfEntries(entries: readonly unknown[]): string {
  return recordsFile.text({ records: entries });
}

export function storedText(
  keys: readonly Uint8Array[],
  records: readonly SharedRecord[],
  unverified: readonly unknown[],
): string {
  const others = keys.slice(1);
  const signed = records.map((record) =>
    others.length === 0 ? record : { ...record, macs: others.map((key) => macOf(key, record)) },
  );
  return textOfEntries([...unverified, ...signed]);
}

export interface SortedEntries {
  /** The newest verified version of each value, signed with the first key. */
  readonly records: readonly SharedRecord[];
  /** The other entries as they were stored, except for copies of a verified record. */
  readonly unverified: readonly unknown[];
}

export function sortOut(keys: readonly Uint8Array[], entries: readonly unknown[]): SortedEntries {
  const records = new Map<string, SharedRecord>();
  const failed = new Map<string, unknown>();
  for (const entry of entries) {
    const [record] = readRecords(keys, withEachSignature(entry));
    if (record === undefined) failed.set(JSON.stringify(entry), entry);
    else if (isNewer(record, records.get(record.key))) records.set(record.key, record);
  }
  const isCopy = (entry: unknown): boolean => {
    if (!isObject(entry) || entry.value === undefined) return false;
    const record = records.get(String(entry.key));
    return record !== undefined && record.at === entry.at && canonicalJson(record.value) === canonicalJson(entry.value);
  };
  return { records: [...records.values()], unverified: [...failed.values()].filter((entry) => !isCopy(entry)) };
}

function withEachSignature(entry: unknown): readonly unknown[] {
  if (!isObject(entry) || !Array.isArray(entry.macs)) return [entry];
  return [entry, ...entry.macs.map((mac) => ({ ...entry, mac }))];
}

/** The keys of the unverified entries that would change something if they were valid. */
export function keysInDoubt(unverified: readonly unknown[], records: SharedRecords): readonly string[] {
  const keys = unverified.flatMap((entry) => {
    const { key, at, value } = isObject(entry) ? entry : {};
    if (typeof key !== 'string') return ['unknown/'];
    // `setup` writes it by itself, so it shows no loss on a host that moves to another cluster.
    if (key === builderRecord) return [];
    const record = records.get(key);
    const isReplaced = record !== undefined && typeof at === 'number' && record.at >= at;
    return isReplaced || (value === null && (record?.value ?? null) === null) ? [] : [key];
  });
  return [...new Set(keys)].sort();
}

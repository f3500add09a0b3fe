// The receivers of `stellwerk receivers`, which all hosts hold as shared records.
import { existsSync } from 'node:fs';
import type { RecordStore } from '../../../../agent/records/store.ts';
import { errorText } from '../../../../base/error-text.ts';
import { storedKeyOf } from '../../model/receiver-names.ts';
import { checkedKind, receiverKinds } from '../../receivers/address.ts';
import { openTarget } from '../../receivers/sealing.ts';
import { type ReceiverRecord, receiverRecords } from '../../records.ts';
import type { Receiver } from './receiver.ts';

export interface StoredEntry {
  readonly name: string;
  readonly record: ReceiverRecord;
  /** Null: this host cannot use it. */
  readonly receiver: Receiver | null;
  /** Why not. Null on a host without the key for secrets, which leaves the receiver to the others. */
  readonly problem: string | null;
}

/** A key file may have been repaired. */
const reopenMs = 60_000;

/** Returns a function that lists them. It opens them again only after a change. */
export function storedReceivers(
  records: Pick<RecordStore, 'all' | 'onChange'>,
  keyFile: string | null,
  nowMs: () => number,
): () => readonly StoredEntry[] {
  let entries: readonly StoredEntry[] = [];
  let [isCurrent, readMs] = [false, 0];
  records.onChange(() => {
    isCurrent = false;
  });
  const entryOf = ([name, record]: readonly [string, ReceiverRecord]): StoredEntry => {
    const known = entries.find((each) => each.name === name && JSON.stringify(each.record) === JSON.stringify(record));
    if (known?.receiver) return known;
    if (keyFile === null || !existsSync(keyFile)) return { name, record, receiver: null, problem: null };
    try {
      return { name, record, receiver: openReceiver(name, record, keyFile), problem: null };
    } catch (error) {
      return { name, record, receiver: null, problem: errorText(error) };
    }
  };
  return () => {
    const isComplete = entries.every(({ receiver }) => receiver !== null);
    if (isCurrent && (isComplete || Math.abs(nowMs() - readMs) < reopenMs)) return entries;
    [entries, isCurrent, readMs] = [[...receiverRecords.all(records)].map(entryOf), true, nowMs()];
    return entries;
  };
}

/** Throws an Error that says why it cannot be used. */
export function openReceiver(name: string, record: ReceiverRecord, keyFile: string): Receiver {
  const { minSeverity, deployments, output, at } = record;
  const kind = receiverKinds.find((each) => each === record.kind);
  if (kind === undefined) throw new Error(`this version does not know the format "${record.kind}"`);
  const target = openTarget(record.sealed, keyFile);
  checkedKind(target.url, kind);
  return { ...target, kind, file: storedKeyOf(name), tokenFile: null, minSeverity, deployments, output, addedAt: at };
}

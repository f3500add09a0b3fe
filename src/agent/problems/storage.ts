import { basename } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { KeptFile } from '../../formats/stored-file.ts';
import type { RecordFacts } from '../records/store.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

/** Stored data that the agent keeps but cannot use, records that it cannot store, and keys that are half replaced. */
export function storageFindings({
  records,
  keptFiles = [],
  changesKeys = false,
}: Pick<NodeFacts, 'records' | 'keptFiles' | 'changesKeys'>): readonly Finding[] {
  const message = 'A change of keys is unfinished, so former keys may still be accepted';
  return [
    ...(records === undefined ? [] : recordFindings(records)),
    ...keptFiles.map(keptFinding),
    ...(changesKeys ? [{ ...declared('keys-changing'), message }] : []),
  ];
}

function recordFindings({ unverified, unstored }: RecordFacts): readonly Finding[] {
  const findings: Finding[] = [];
  if (unverified !== null) {
    const kinds = [...groupBy(unverified.keys, (key) => key.split('/')[0] ?? '')];
    const counts = kinds.map(([kind, { length }]) => `${kind}: ${length}`).join(', ');
    findings.push({
      ...declared('records-unverified', { file: unverified.file }),
      file: unverified.file,
      message: `No cluster key of this host verifies some shared records, so they have no effect (${counts})`,
    });
  }
  if (unstored !== null) {
    findings.push({
      ...declared('storage-error', { of: 'records' }),
      subject: unstored.file,
      file: unstored.file,
      message: `The shared records cannot be stored: ${unstored.reason}`,
    });
  }
  return findings;
}

function keptFinding({ path, original }: KeptFile): Finding {
  return {
    ...declared('file-damaged', { originalName: basename(original), keptPath: path }),
    subject: path,
    file: path,
    message: `${original} was damaged or had an unknown format, and the agent has started without it`,
  };
}

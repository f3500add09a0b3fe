import { basename } from 'node:path';
import { groupBy } from '../../base/group-by.ts';
import type { KeptFile } from '../../base/stored-file.ts';
import type { RecordFacts } from '../records/store.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** Stored data that the agent keeps but cannot use, and records that it cannot store. */
export function storageFindings({
  records,
  keptFiles = [],
}: Pick<NodeFacts, 'records' | 'keptFiles'>): readonly Finding[] {
  return [...(records === undefined ? [] : recordFindings(records)), ...keptFiles.map(keptFinding)];
}

function recordFindings({ unverified, unstored }: RecordFacts): readonly Finding[] {
  const findings: Finding[] = [];
  if (unverified !== null) {
    const kinds = [...groupBy(unverified.keys, (key) => key.split('/')[0] ?? '')];
    const counts = kinds.map(([kind, { length }]) => `${kind}: ${length}`).join(', ');
    findings.push({
      kind: 'records-unverified',
      severity: 'error',
      file: unverified.file,
      message: `No cluster key of this host verifies some shared records, so they have no effect (${counts})`,
      advice: `Add the former key as the second line of the cluster key file, and restart the agent. To give the records up, delete ${unverified.file}`,
    });
  }
  if (unstored !== null) {
    findings.push({
      kind: 'storage-error',
      severity: 'error',
      subject: unstored.file,
      file: unstored.file,
      message: `The shared records cannot be stored: ${unstored.reason}`,
      advice: 'Free space or repair the disk; the agent tries again by itself. Do not remove a cluster key until then.',
    });
  }
  return findings;
}

/** The agent cannot rebuild these files by itself. A cluster of one host has no other copy. */
const repairs: Readonly<Record<string, string>> = {
  'records.json': 'If people, secrets or certificates are missing, repair the file and restart the agent.',
  'records-unverified.json': 'If people, secrets or certificates are missing, repair the file and restart the agent.',
  'schedule.json': 'If apps or roles are missing, restore a backup.',
};

function keptFinding({ path, original }: KeptFile): Finding {
  const repair = repairs[basename(original)];
  return {
    kind: 'file-damaged',
    severity: repair === undefined ? 'warning' : 'error',
    subject: path,
    file: path,
    message: `${original} was damaged or had an unknown format, and the agent has started without it`,
    advice: `The log of the agent has the reason. ${repair === undefined ? 'Delete' : `${repair} Otherwise delete`} ${path}`,
  };
}

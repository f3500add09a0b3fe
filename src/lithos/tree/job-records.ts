// `records-dir/jobs/SANDBOX/PROCESS.N` reaches the disk before a Job starts. It holds `null`, and later how the Job ended.

import { existsSync, mkdirSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryParseJson } from '../../base/json.ts';
import { replaceFile, syncFolder } from '../../base/replace-file.ts';
import { tryParse } from '../../base/schema.ts';
import { knotHolds, readIfThere, readStatus } from '../instance/state-dirs.ts';
import { endOf } from '../supervise/step.ts';
import { type ContainerEnd, failedEnd } from './status.ts';
import { containerEnd } from './stored.ts';

export function recordJob(record: string, end: ContainerEnd | null): void {
  const created = mkdirSync(dirname(record), { recursive: true, mode: 0o755 });
  replaceFile(record, JSON.stringify(end), { mode: 0o644, durable: true });
  if (created === undefined) return;
  for (let dir = dirname(record); dir.startsWith(created); dir = dirname(dir)) syncFolder(dirname(dir));
}

/** Throws if the Job must not start. */
export function recordJobStart(record: string): void {
  if (existsSync(record)) throw new Error('this job has been started before');
  recordJob(record, null);
}

/** How a Job of an earlier tree ended. Null if it never started or still runs. `dir` is its state dir. */
export function earlierEnd(record: string, dir: string, nowMs: number): ContainerEnd | null {
  const text = readIfThere(record);
  if (text === null || knotHolds(dir)) return null;
  const recorded = tryParse(containerEnd, tryParseJson(text));
  if (recorded !== undefined) return recorded;
  // A damaged record still shows that the Job has started.
  const status = readStatus(dir);
  if (status?.phase === 'ended') return endOf(status, status.endedAtMs);
  const message = 'interrupted before its result was recorded, for example by a restart of the host';
  return failedEnd(record, message, nowMs, { code: 'interrupted' });
}

/** Removes the records of Jobs that have left their process config. */
export function removeJobRecords(recordsDir: string, isKept: (sandbox: string, leaf: string) => boolean): void {
  const jobs = join(recordsDir, 'jobs');
  for (const sandbox of existsSync(jobs) ? readdirSync(jobs) : []) {
    const leaves = readdirSync(join(jobs, sandbox));
    const unused = leaves.filter((leaf) => !isKept(sandbox, leaf));
    for (const leaf of unused) rmSync(join(jobs, sandbox, leaf));
    if (unused.length === leaves.length) rmdirSync(join(jobs, sandbox));
  }
}

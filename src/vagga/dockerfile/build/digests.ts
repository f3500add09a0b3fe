// Hashes the files that a step reads, for its cache key.
import { createHash } from 'node:crypto';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseJson } from '../../../base/json.ts';
import { partName } from '../../../base/part-name.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { chunkBytes, digestSpans, type Span } from '../../../native/sync.ts';
import type { Match } from './select.ts';

/** A file can change again without a new time within the resolution of its file system. */
const racyMs = 2_000;

export function hashOf(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex');
}

/** For each file, the digests of its chunks. */
export function chunkDigests(
  root: string,
  files: readonly { readonly path: string; readonly size: number }[],
): readonly (readonly string[])[] {
  const countOf = (size: number): number => Math.ceil(size / chunkBytes);
  const spans: Span[] = [];
  for (const { path, size } of files) {
    for (let offset = 0; offset < size; offset += chunkBytes)
      spans.push({ path, offset, size: Math.min(chunkBytes, size - offset) });
  }
  const folder = openSync(root, 'r');
  try {
    const all = spans.length === 0 ? [] : digestSpans(folder, spans, availableParallelism());
    let next = 0;
    return files.map(({ size }) => {
      next += countOf(size);
      return all.slice(next - countOf(size), next);
    });
  } finally {
    closeSync(folder);
  }
}

/** As in Docker, times are not part of it. `memory` is a file that saves reading unchanged files again. */
export function digestOfMatches(root: string, matches: readonly Match[], withOwners: boolean, memory: string): string {
  const settledMs = Date.now() - racyMs;
  const files = matches.flatMap(({ entries }) => entries.filter(({ kind }) => kind === 'file'));
  const known = remembered(memory);
  const unknown = files.filter(({ stamp }) => !known.has(stamp));
  for (const [index, digests] of chunkDigests(root, unknown).entries())
    known.set(unknown[index]!.stamp, digests.length === 1 ? digests[0]! : hashOf(digests));
  const isSettled = ({ stamp }: { readonly stamp: string }): boolean => Number(stamp.split(' ').at(-1)) < settledMs;
  if (unknown.some(isSettled)) {
    const text = JSON.stringify(files.filter(isSettled).map(({ stamp }) => [stamp, known.get(stamp)]));
    replaceFile(memory, text, { mode: 0o600, temporary: partName(memory), durable: false });
  }
  return hashOf(
    matches.map(({ name, entries }) => [
      name,
      entries.map(({ below, kind, mode, uid, gid, target, stamp }) => [
        ...[below, kind, mode, kind === 'file' ? known.get(stamp) : target],
        ...(withOwners ? [uid, gid] : []),
      ]),
    ]),
  );
}

function remembered(memory: string): Map<string, string> {
  try {
    return new Map(parseJson(readFileSync(memory, 'utf8')) as [string, string][]);
  } catch {
    return new Map();
  }
}

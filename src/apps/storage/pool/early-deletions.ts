// The snapshots that have given way. The agent copies them into the timeline.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { parse } from '../../../base/schema.ts';
import type { EarlyDeletion } from '../model/keeper-api.ts';
import type { KeeperHost } from './context.ts';
import { earlyDeletionsSchema } from './stored.ts';

const keptMs = 24 * 3600_000;
const maxKept = 200;

/** Outside the pool, which is full, and outside the process, which may end before the agent asks. */
function fileOf({ runtimeDir }: KeeperHost): string {
  return join(runtimeDir, 'early-deletions.json');
}

export function earlyDeletions(host: KeeperHost): readonly EarlyDeletion[] {
  try {
    const all = parse(earlyDeletionsSchema, parseJson(readFileSync(fileOf(host), 'utf8')));
    return all.filter(({ atMs }) => host.nowMs() - atMs < keptMs);
  } catch {
    return [];
  }
}

export function noteEarlyDeletion(host: KeeperHost, deletion: EarlyDeletion): void {
  replaceFile(fileOf(host), JSON.stringify([...earlyDeletions(host), deletion].slice(-maxKept)), { durable: false });
}

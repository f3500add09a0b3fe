import { resolve } from 'node:path';
import { cacheFolder } from '../../../base/cache-folder.ts';
import { UsageError } from '../../../client/exits.ts';
import { localAgent } from '../../../client/target.ts';
import { PushFailure, pushExits } from '../../../sync/push/failure.ts';
import { resolveTargets } from '../../../sync/push/gate.ts';
import type { Wait } from '../../../sync/push/outcome.ts';
import { type ScanOptions, scanFolder } from '../../../sync/push/scan.ts';
import { sentIndexesFolder } from '../../../sync/push/sent-indexes.ts';
import { findSigners } from '../../../sync/push/signer.ts';
import { upload } from '../../../sync/push/upload.ts';
import { plain } from '../../../terminal/plain.ts';
import { destinationOf } from '../../remote/targets.ts';
import { Reporter } from './reporter.ts';

export interface Source {
  /** Null: the path is removed. */
  readonly folder: string | null;
  readonly path: string;
}

export interface PushOptions {
  readonly to: readonly string[];
  readonly identity?: string;
  readonly wait: Wait;
  readonly deadline: number;
  readonly json: boolean;
  readonly replace?: boolean;
  readonly owners?: ScanOptions['owners'];
}

const longestTimerMs = 2 ** 31 - 1;

/** `sync push` and `sync remove`. Sets the exit code. */
export async function push(sources: readonly Source[], options: PushOptions): Promise<void> {
  const { env } = process;
  const { wait, json, owners = 'root' } = options;
  const signal = AbortSignal.timeout(Math.min(options.deadline, longestTimerMs));
  let reporter: Reporter | undefined;
  try {
    const { targets: listed, known, isEvident } = await destinationOf({ to: options.to[0] }, 'this-host');
    const named = listed.length > 0 ? [...listed, ...options.to.slice(1)] : options.to;
    if (known !== undefined && !isEvident) process.stderr.write(`Cluster: ${plain(known.name)}\n`);
    const sign = findSigners(options.identity, env, named);
    const targets = await resolveTargets(named.length > 0 ? named : [localAgent]);
    if (!/^\d*$/.test(env.SOURCE_DATE_EPOCH ?? ''))
      throw new PushFailure('usage', 'SOURCE_DATE_EPOCH: expected a number of seconds');
    const latest = env.SOURCE_DATE_EPOCH ? Number(env.SOURCE_DATE_EPOCH) : null;
    const cacheDir = cacheFolder(env, 'sync');
    const sentIndexes = sentIndexesFolder(env);
    for (const { folder, path } of sources) {
      reporter = new Reporter(path, folder === null ? 'removed' : 'ready', json);
      const scan =
        folder === null ? null : scanFolder(resolve(folder), { owners, latest, cacheDir, onRead: reporter.onRead });
      if (scan !== null) reporter.scanned(scan);
      const mode = folder === null ? 'remove' : options.replace ? 'replace' : 'append';
      await upload({ path, mode, scan, sentIndexes, targets, sign, wait, signal, onEvent: reporter.onEvent });
    }
  } catch (error) {
    const { message } = error as Error;
    const exitCode =
      error instanceof PushFailure ? error.exitCode : error instanceof UsageError ? pushExits.usage : pushExits.refused;
    reporter?.clear();
    if (json) process.stdout.write(`${JSON.stringify({ kind: 'error', message, exitCode })}\n`);
    process.stderr.write(`stellwerk sync: ${message.split('\n').map(plain).join('\n')}\n`);
    process.exitCode = exitCode;
  }
}

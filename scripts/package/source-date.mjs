// The time of the last source change. All files in a package get this time, so that the same commit gives the same
// package.
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../run.mjs';

/**
 * Seconds since the epoch: SOURCE_DATE_EPOCH, or the time of the last commit, or (without git) that of package.json.
 */
export function sourceDate() {
  const { SOURCE_DATE_EPOCH: given } = process.env;
  if (given !== undefined && /^\d+$/.test(given)) return Number(given);
  const { stdout, status } = spawnSync('git', ['log', '-1', '--format=%ct'], { cwd: root, encoding: 'utf8' });
  if (status === 0 && stdout.trim() !== '') return Number(stdout);
  return Math.floor(statSync(join(root, 'package.json')).mtimeMs / 1000);
}

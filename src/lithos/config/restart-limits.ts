import type { DesiredInstance } from '../instance/desired.ts';
import { patternOf } from './pattern.ts';

/** An app whose database has returned is back within this time. */
const longestPauseOfAppsMs = 60_000;

/**
 * How far the interval between starts grows. The default for apps depends on the sandbox, because their container configs
 * are part of their images, and so cannot change for releases that exist.
 */
export function restartLimits(
  { restartTimeout, restartTimeoutMax }: { readonly restartTimeout: number; readonly restartTimeoutMax: number | null },
  sandbox: string,
): Pick<DesiredInstance, 'restartTimeoutMaxMs' | 'retryTimeoutMaxMs'> {
  if (restartTimeoutMax !== null || patternOf(sandbox) === null)
    return { restartTimeoutMaxMs: restartTimeoutMax ?? restartTimeout };
  return { restartTimeoutMaxMs: Math.max(restartTimeout, longestPauseOfAppsMs), retryTimeoutMaxMs: restartTimeout };
}

// Containers that did not end within their kill-timeout. The tree keeps this record after it has forgotten them.
import { constants } from 'node:os';
import type { KnotStatus } from '../instance/knot-status.ts';
import type { Instance } from '../supervise/state.ts';
import type { Kill } from './status.ts';
import { trialSandbox } from './trial.ts';

/** As long as the alert rule for OOM kills looks back. */
export const killsKeptMs = 15 * 60_000;
/** The status of the tree is read every second. */
const maxKills = 100;

type Ended = Pick<Instance, 'name' | 'sandbox' | 'process' | 'knot' | 'stopSentAtMs' | 'killSent'>;
type LastStatus = Pick<KnotStatus, 'killed' | 'signal' | 'oomKills'> | null;

export function recentKills(kills: readonly Kill[], nowMs: number): readonly Kill[] {
  return kills.filter(({ atMs }) => nowMs - atMs < killsKeptMs);
}

/** The record after the end of a container, oldest first. A stop that needs no kill removes the entry of its name. */
export function killsAfter(kills: readonly Kill[], ended: Ended, status: LastStatus, nowMs: number): readonly Kill[] {
  const { name, sandbox, process, knot, stopSentAtMs } = ended;
  // It has no work to lose, and nobody could follow the advice for it.
  if (sandbox === trialSandbox) return kills;
  const others = recentKills(kills, nowMs).filter((each) => each.name !== name);
  if (knot === null || !wasKilled(ended, status)) return stopSentAtMs === null ? kills : others;
  return [...others, { name, sandbox, process, atMs: nowMs, timeoutMs: knot.killTimeoutMs }].slice(-maxKills);
}

function wasKilled({ stopSentAtMs, killSent }: Ended, status: LastStatus): boolean {
  if (killSent || status === null) return killSent;
  // Knots outlive upgrades, so one may report only the signal.
  return status.killed ?? (stopSentAtMs !== null && status.signal === constants.signals.SIGKILL && !status.oomKills);
}

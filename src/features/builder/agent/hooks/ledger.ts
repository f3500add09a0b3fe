// What the webhook of an app has done: its last deliveries, and the last tip of each branch that it has deployed or found deployed.

import type { AppState } from '../../../../apps/model/state.ts';
import type { Json } from '../../../../base/json.ts';
import { type Delivery, isPending } from '../../git/hook-api.ts';
import { type Ledger, ledgerRecords } from '../../records.ts';

export const maxTextLetters = 600;
/** With the longest names and texts, the record still has room. Those for production may exceed it. */
export const maxPending = 20;
export const maxPendingOfBranch = 3;
const maxEnded = 10;
const maxTips = 40;

export function ledgerIn(value: Json): Ledger {
  return ledgerRecords.read(value) ?? { deliveries: [], tips: [] };
}

/**
 * The hosts to try before that of the app's builds, which may have changed. Only a host orders its deliveries, so one
 * elsewhere could overtake those that are pending.
 */
export function hostsOfPending({ deliveries }: Ledger, delivery: Delivery): readonly string[] {
  return [...new Set([delivery, ...deliveries].filter(isPending).flatMap(({ host }) => host ?? []))];
}

/** Adds the delivery, or replaces its former state. */
export function withDelivery(
  { deliveries, tips }: Ledger,
  delivery: Delivery,
  productionBranch: string,
  numbered?: number,
): Ledger {
  const all = [delivery, ...deliveries.filter(({ id }) => id !== delivery.id)].sort((a, b) => b.atMs - a.atMs);
  // One that has taken long must not vanish at its end.
  const ended = new Set([delivery, ...all].filter((each) => !isPending(each)).slice(0, maxEnded));
  const { branch, commit, state } = delivery;
  const others = tips.filter((tip) => tip.branch !== branch);
  const isDeployed = commit !== undefined && (state === 'deployed' || state === 'skipped');
  const newTips = isDeployed
    ? [{ branch, commit, ...(numbered !== undefined && { numbered }) }, ...others]
    : state === 'removed'
      ? others
      : tips;
  return {
    deliveries: all.filter((each) => isPending(each) || ended.has(each)),
    tips: newTips.filter((tip, at) => at < maxTips || tip.branch === productionBranch),
  };
}

/**
 * Why a delivery must not deploy this tip of its branch. Null: it is new, has only failed so far, or the branch of a stage
 * was reset to it. The releases tell of all deployments, but the ledger also of those that made no release, or whose release
 * is no longer kept.
 */
export function repetitionText(
  { branch, commit }: Ledger['tips'][number],
  { tips }: Ledger,
  app: Pick<AppState, 'releases' | 'removed' | 'removing'> | undefined,
): string | null {
  if (app === undefined || app.removed || app.removing) return null;
  const former = tips.find((tip) => tip.branch === branch);
  // Releases from before another tip do not count. Later ones do, because they may have been rolled back.
  const outdated = former?.commit === commit ? 0 : (former?.numbered ?? 0);
  const same = app.releases.filter((each) => each.commit === commit && !each.uncommitted && each.number > outdated);
  const served = same.find(({ served, distrusted }) => served && !distrusted);
  if (served !== undefined) return `This commit has been deployed as r${served.number}.`;
  if (same.some(({ distrusted }) => distrusted)) return null;
  return former?.commit === commit ? 'This commit has been deployed.' : null;
}

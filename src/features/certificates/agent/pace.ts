// When an order may begin. All that this needs is in the catalog, so a new leader keeps the pace.
import { backoffMs } from '../../../base/backoff.ts';
import type { Entry } from '../records.ts';
import type { Doubt } from './self-check.ts';

/** What the orders of all domains have caused. */
export interface Load {
  readonly authority: string;
  /** Validations of the last hour that have not succeeded. */
  readonly validations: number;
  readonly pausedUntil: number;
}

const hourMs = 3_600_000;
/** Let's Encrypt allows five failed validations per name and hour. An operator's request may use a fourth. */
const perDomain = { automatic: 3, requested: 4 };
/** The likelier kinds of orders keep a part of the cluster's failures per hour for themselves. */
const perCluster = { wrong: 5, unclear: 10, confirmed: 20 };
/** The routers of other hosts may be starting, and a DNS record may be new. */
const firstWaitMs = { unclear: 20_000, wrong: 15 * 60_000 };
/** Let's Encrypt suspends a name that keeps failing more than once a day. */
const pauses = {
  unclear: { firstMs: hourMs / 2, maxMs: 24 * hourMs },
  wrong: { firstMs: 4 * hourMs, maxMs: 24 * hourMs },
};

export function loadOf(entries: Iterable<Entry>, authority: string, nowMs: number): Load {
  let [validations, pausedUntil] = [0, 0];
  for (const { attempts, limit } of entries) {
    validations += attempts?.at.filter((at) => at > nowMs - hourMs).length ?? 0;
    if (limit?.authority === authority) pausedUntil = Math.max(pausedUntil, limit.othersUntil);
  }
  return { authority, validations, pausedUntil };
}

/** The time before which the authority's limits forbid an order, even on request. */
export function heldUntil({ attempts, limit, order }: Entry, load: Load, isRequested: boolean): number {
  const oldest = order === undefined ? attempts?.at.at(-perDomain[isRequested ? 'requested' : 'automatic']) : undefined;
  const imposed = limit?.authority === load.authority ? limit.until : 0;
  return Math.max(load.pausedUntil, imposed, order?.resumeAt ?? 0, oldest === undefined ? 0 : oldest + hourMs);
}

/** `doubt`: the result of the self-check. */
export function mayOrder(entry: Entry, load: Load, isRequested: boolean, doubt: Doubt | null, nowMs: number): boolean {
  if (nowMs < heldUntil(entry, load, isRequested)) return false;
  if (isRequested || entry.order !== undefined) return true;
  const { attempts, failure } = entry;
  if (doubt === null) return attempts === undefined || load.validations < perCluster.confirmed;
  const pauseMs = backoffMs(pauses[doubt.kind], attempts?.unconfirmed ?? 0);
  return (
    load.validations < perCluster[doubt.kind] &&
    nowMs >= (failure?.doubtSince ?? nowMs) + firstWaitMs[doubt.kind] &&
    (attempts === undefined || nowMs >= Math.max(...attempts.at) + pauseMs)
  );
}

/** A validation counts as failed until its certificate replaces the entry. */
export function withAttempt(entry: Entry, nowMs: number): Entry {
  const { at = [], unconfirmed = 0 } = entry.attempts ?? {};
  const more = entry.order?.isUnconfirmed ? 1 : 0;
  return { ...entry, attempts: { at: [...at, nowMs].slice(-perDomain.requested), unconfirmed: unconfirmed + more } };
}

/** Domains that have failed often must not take the turns of the others. */
export function byPriority(a: Entry, b: Entry): number {
  const rank = ({ attempts, issued }: Entry): number => 2 * (attempts?.unconfirmed ?? 0) + (issued ? 0 : 1);
  return rank(a) - rank(b);
}

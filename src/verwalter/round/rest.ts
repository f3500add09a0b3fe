// Decides when a round of the included scheduler may repeat the last outcome instead of running Lua.
import { isDeepStrictEqual } from 'node:util';
import type { Policy } from '../policy.ts';
import type { RoundParts, RoundResult } from './round.ts';

/** The input of a round, without the times and metrics. The included scheduler asks for no metrics. */
export type RestParts = Pick<
  RoundParts,
  'effect' | 'sources' | 'members' | 'runtime' | 'drained' | 'outdated' | 'images' | 'hostFacts' | 'datacenters'
>;

/** A round that has left its parent as it was. */
export interface Rest {
  readonly result: RoundResult;
  readonly grounds: unknown;
  readonly untilMs: number;
}

/** Rules that do not ask `round:reached`, such as the expiry of old static files, apply this late at most. */
export const longestRestMs = 600_000;

export function isIncluded({ files }: RestParts['sources'], policy: Policy): boolean {
  return files['main.lua'] === policy.library.main && Object.keys(files).length === 1;
}

/** Null: the next round must run. Only the included scheduler is known to say when the time matters. */
export function restAfter(parts: RestParts, result: RoundResult, policy: Policy): Rest | null {
  const { outcome, atMs } = result;
  const { parents, actions } = parts.effect;
  if (!isIncluded(parts.sources, policy)) return null;
  if (!outcome.ok || actions.length > 0 || parents.length !== 1 || parents[0]?.hash !== outcome.hash) return null;
  const wakeMs = policy.wakeMs(outcome.data) ?? Number.POSITIVE_INFINITY;
  return { result, grounds: groundsOf(parts), untilMs: Math.min(atMs + longestRestMs, wakeMs) };
}

/** Whether a round with these parts would have the result of `rest`. */
export function isResting(rest: Rest, parts: RestParts, nowMs: number): boolean {
  const { reason, actions } = parts.effect;
  if (reason !== 'timer' || actions.length > 0 || nowMs < rest.result.atMs || nowMs >= rest.untilMs) return false;
  // The large parts are the same objects as long as they are unchanged, so this does not descend into them.
  return isDeepStrictEqual(rest.grounds, groundsOf(parts));
}

function groundsOf(parts: RestParts): unknown {
  const { effect, sources, members, runtime, drained, outdated, images, hostFacts, datacenters } = parts;
  const peers = members.map(({ id, hostname, liveness }) => [id, hostname, liveness]);
  const parents = effect.parents.map(({ hash }) => hash);
  return [effect.epoch, parents, sources.hash, peers, runtime, drained, outdated, images, hostFacts, datacenters];
}

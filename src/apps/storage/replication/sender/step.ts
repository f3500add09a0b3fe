// Decides when a holder sends, and what it reports about its copies and moves.
import type { Env } from '../../../../base/env.ts';
import type { SentFacts } from '../../../model/host-facts.ts';
import type { Order } from '../orders.ts';
import { ownDamageOf } from './batch.ts';
import { canWait, paidAfter, promptAtMs } from './pace.ts';
import type { Attempt, Lane, LastUses, Progress, SenderEffect, SenderEvent, SenderState } from './state.ts';

/** The regular interval. With the 2 s between two looks and a transfer of a few seconds, a copy is at most 15 s behind. */
const intervalMs = 6_000;
/** Hints that start no transfer, such as those for a FIFO, cause no more looks than there are anyway. */
const hintEveryMs = 2_000;
/** Each attempt brings a target without room to its limit again, and one that is ahead stays so. */
const retryMs = { copy: 5_000, move: 500, full: 30_000 } as const;
/** A target refuses the first copy until it has the same schedule. The pause doubles up to the usual one. */
const firstRetryMs = 200;
/** How often an idle volume is offered while the schedule misses its copy. */
const remindMs = 30_000;
/** A move fails if its transfer has not succeeded this long after an error. */
const giveUpMs = 15_000;
/** A program is stopped for a move after a pass this short, or after this many. */
const [shortPassMs, maxPasses] = [2_000, 5];

type EventOf<Kind> = Extract<SenderEvent, { readonly kind: Kind }>;

interface SenderStep {
  readonly state: SenderState;
  readonly effects: readonly SenderEffect[];
}

export function stepSender(state: SenderState, event: SenderEvent, env: Pick<Env, 'nowMs' | 'wallMs'>): SenderStep {
  switch (event.kind) {
    case 'orders':
      return follow(state, event, env.nowMs);
    case 'written':
      return written(state, event, env.nowMs);
    case 'offered':
      return { state: offered(state, event), effects: [] };
    case 'bytes':
      return {
        state: withProgress(accepted(state, event.attempt), event.attempt.order, ({ bytes }) => ({
          bytes: bytes + event.count,
        })),
        effects: [],
      };
    case 'stored':
      return { state: stored(state, event, env), effects: [] };
    case 'done':
      return { state: done(state, event, env.nowMs), effects: [] };
    case 'failed':
      return { state: failed(state, event, env.nowMs), effects: [] };
    default:
      return event satisfies never;
  }
}

/** Starts the transfers that are due, and ends those that are no longer ordered. */
function follow(state: SenderState, { orders, list, uses }: EventOf<'orders'>, nowMs: number): SenderStep {
  const effects: SenderEffect[] = [];
  for (const [key, { running }] of state.lanes)
    if (running !== null && !orders.some((order) => order.key === key)) effects.push({ kind: 'abort', id: running });
  const [lanes, progress] = [new Map<string, Lane>(), new Map<string, Map<string, Progress>>()];
  let { attempts } = state;
  for (const order of orders) {
    const lane: Lane = { ...(state.lanes.get(order.key) ?? newLane), order };
    const isWatched = order.move === undefined || (order.move.phase === 'copy' && lane.sent !== null);
    let [hasWork, hasPromptWork] = [false, false];
    for (const { volume, isPrompt, isStreamed, isMissing } of order.volumes) {
      const [{ receiver }, before] = [order, state.progress.get(volume)?.get(order.target)];
      const known = before && before.receiver === receiver ? before : { ...noProgress, receiver, freshAtMs: nowMs };
      const kept = list.volumes[volume];
      const live = kept?.live;
      // The copy of an idle volume is still current.
      const isIdle = isWatched && live && !live.obstacle && !live.changed && live.last === known.snapshot;
      const next = isIdle ? { ...known, upTo: Math.max(known.upTo ?? 0, live.checkedAtMs), freshAtMs: nowMs } : known;
      progress.set(volume, (progress.get(volume) ?? new Map()).set(order.target, next));
      if (isStreamed && !isMissing && kept && canWait(kept, known, nowMs)) continue;
      // Only a success clears a problem, and the holds of the attempt that had it.
      hasWork ||= (!isIdle || known.problem !== null) && !live?.obstacle;
      hasPromptWork ||= isPrompt === true && !isIdle && live?.obstacle === null;
    }
    lanes.set(order.key, lane);
    if (lane.running !== null || !isDue(lane, hasWork, uses, nowMs)) continue;
    const soonMs = soonAtMs(lane, hasPromptWork);
    if (nowMs >= Math.min(lane.dueAtMs, soonMs ?? lane.dueAtMs)) {
      const attempt = { id: ++attempts, order, list, uses, startMs: nowMs, isPrompt: hasPromptWork };
      effects.push({ kind: 'send', attempt });
      lanes.set(order.key, { ...lane, running: attempts, wakeAtMs: null });
    } else if (soonMs !== null && soonMs !== lane.wakeAtMs) {
      effects.push({ kind: 'wake', key: order.key, afterMs: soonMs - nowMs });
      lanes.set(order.key, { ...lane, wakeAtMs: soonMs });
    }
  }
  return { state: { lanes, progress, attempts }, effects };
}

/** The time of a transfer that does not wait for a regular pass. */
function soonAtMs(lane: Lane, hasPromptWork: boolean): number | null {
  if (lane.failingSinceMs !== null) return isFirstCopy(lane) ? lane.dueAtMs : null;
  return hasPromptWork ? promptAtMs(lane) : null;
}

/** A standby hears of a generation much later than a host. */
function isFirstCopy({ passes, order }: Lane): boolean {
  return passes === 0 && order.move === undefined && order.receiver === undefined;
}

function written(state: SenderState, { volumes }: EventOf<'written'>, nowMs: number): SenderStep {
  const effects: SenderEffect[] = [];
  let next = state;
  for (const [key, lane] of state.lanes) {
    // A pass follows the end of each transfer.
    if (lane.running !== null || lane.failingSinceMs !== null) continue;
    if (lane.wakeAtMs !== null && nowMs < lane.wakeAtMs + hintEveryMs) continue;
    if (!lane.order.volumes.some(({ volume, isPrompt }) => isPrompt && volumes.includes(volume))) continue;
    const wakeAtMs = Math.max(nowMs, promptAtMs(lane));
    effects.push({ kind: 'wake', key, afterMs: wakeAtMs - nowMs });
    next = withLane(next, { ...lane, wakeAtMs });
  }
  return { state: next, effects };
}

const newLane: Omit<Lane, 'order'> = {
  running: null,
  dueAtMs: 0,
  paidAtMs: 0,
  wakeAtMs: null,
  offeredAtMs: 0,
  failingSinceMs: null,
  passes: 0,
  sent: null,
};
const noProgress = { upTo: null, problem: null, bytes: 0, snapshot: null, offered: null } as const;

function isDue(lane: Lane, hasWork: boolean, uses: LastUses, nowMs: number): boolean {
  const { order, sent, offeredAtMs } = lane;
  const { volumes, move } = order;
  if (move?.phase === 'stop') {
    const all = volumes.map(({ volume }) => [uses.get(volume), sent?.get(volume)] as const);
    return (
      all.every(([used, last]) => used !== undefined && !last?.failure) &&
      all.some(([used, last]) => used !== last?.used)
    );
  }
  if (move !== undefined) return hasWork || sent === null;
  return hasWork || (volumes.some(({ isMissing }) => isMissing) && nowMs - offeredAtMs >= remindMs);
}

function offered(state: SenderState, { attempt, batch }: EventOf<'offered'>): SenderState {
  return withProgress(state, attempt.order, (_, volume) => ({
    bytes: 0,
    offered: { snapshot: batch.snapshots.get(volume)?.id, atMs: batch.atMs },
  }));
}

/** A target asks for bytes only after it has compared the offer with its copy. */
function accepted(state: SenderState, attempt: Attempt): SenderState {
  const lane = laneOf(state, attempt);
  return lane === undefined || lane.verdict === 'accepted' ? state : withLane(state, { ...lane, verdict: 'accepted' });
}

function stored(
  state: SenderState,
  { attempt, batch, volume }: EventOf<'stored'>,
  { nowMs, wallMs }: Pick<Env, 'nowMs' | 'wallMs'>,
): SenderState {
  const { snapshots, atMs, isResumed } = batch;
  const freshAtMs = isResumed ? nowMs - (wallMs - atMs) : attempt.startMs;
  const change = { snapshot: snapshots.get(volume)?.id ?? null, upTo: atMs, freshAtMs, problem: null, offered: null };
  return withProgress(state, attempt.order, (_, each) => (each === volume ? change : {}));
}

function done(state: SenderState, { attempt, batch, parts }: EventOf<'done'>, nowMs: number): SenderState {
  const { order, uses, startMs } = attempt;
  const lane = laneOf(state, attempt);
  if (lane === undefined) return state;
  const passes = lane.passes + 1;
  const isFinal = order.move?.phase === 'stop';
  const isShort = !batch.isResumed && nowMs - startMs < shortPassMs;
  const finalFacts = (volume: string) => ({
    snapshot: parts.find((part) => part.volume === volume)?.meta.id,
    used: uses.get(volume),
  });
  const isAnswered = isFinal || isShort || passes >= maxPasses;
  const sent = isAnswered ? answerOf(order, isFinal ? finalFacts : () => ({})) : lane.sent;
  const dueAtMs = isFinal || (order.move && sent === null) ? 0 : startMs + intervalMs;
  return withLane(state, {
    ...lane,
    running: null,
    offeredAtMs: startMs,
    failingSinceMs: null,
    wasFull: undefined,
    verdict: 'accepted',
    passes,
    sent,
    dueAtMs,
    // The first transfer may have all files, which says nothing about the rate of writes.
    paidAtMs: attempt.isPrompt && lane.passes > 0 ? paidAfter(state, lane, startMs, nowMs) : lane.paidAtMs,
  });
}

function failed(
  state: SenderState,
  { attempt, failure, isFull, isFinal, isAhead }: EventOf<'failed'>,
  nowMs: number,
): SenderState {
  const { order, startMs } = attempt;
  const lane = laneOf(state, attempt);
  if (lane === undefined) return state;
  // A long copy has made progress, and the next attempt continues it. None gets past a damaged file or a full disk.
  const hasProgressed =
    order.move?.phase === 'copy' && nowMs - startMs > giveUpMs && !isFull && ownDamageOf(attempt).length === 0;
  const failingSinceMs = hasProgressed ? nowMs : (lane.failingSinceMs ?? nowMs);
  const sent = isFinal || nowMs - failingSinceMs >= giveUpMs ? answerOf(order, () => ({ failure })) : lane.sent;
  const reason = order.move ? 'move' : isFull || isAhead ? 'full' : 'copy';
  const isEarly = reason === 'copy' && isFirstCopy(lane);
  const dueAtMs = nowMs + (isEarly ? Math.min(retryMs.copy, firstRetryMs + nowMs - failingSinceMs) : retryMs[reason]);
  const verdict = isAhead ? 'ahead' : lane.verdict;
  const noted = withProgress(state, order, () => ({ problem: failure }));
  return withLane(noted, { ...lane, running: null, failingSinceMs, wasFull: isFull, verdict, sent, dueAtMs });
}

/** Only a move has an answer for the scheduler. */
function answerOf({ move, volumes }: Order, facts: (volume: string) => Partial<SentFacts>): Lane['sent'] {
  return move ? new Map(volumes.map(({ volume }) => [volume, { ...move, ...facts(volume) }])) : null;
}

/** Undefined: the attempt was aborted. */
function laneOf({ lanes }: SenderState, { id, order }: Attempt): Lane | undefined {
  const lane = lanes.get(order.key);
  return lane?.running === id ? lane : undefined;
}

function withLane(state: SenderState, lane: Lane): SenderState {
  return { ...state, lanes: new Map(state.lanes).set(lane.order.key, lane) };
}

function withProgress(
  state: SenderState,
  { volumes, target, receiver }: Order,
  change: (known: Progress, volume: string) => Partial<Progress>,
): SenderState {
  const progress = new Map(state.progress);
  for (const { volume } of volumes) {
    const known = progress.get(volume)?.get(target);
    if (known && known.receiver === receiver)
      progress.set(volume, new Map(progress.get(volume)).set(target, { ...known, ...change(known, volume) }));
  }
  return { ...state, progress };
}

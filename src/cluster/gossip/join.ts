import { nextBackoffMs } from '../../base/backoff.ts';
import { uniform } from '../../base/env.ts';
import { addressesOf } from './addresses.ts';
import { type Edit, isLive, send } from './edit.ts';
import { takeNews } from './rumours.ts';

/** Called on request of a user or a script. Gives up after a few attempts, unless no other node is known. */
export function addHost(draft: Edit, addr: string): void {
  const { state, env } = draft;
  if (addr === state.self.addr || state.self.otherAddrs.includes(addr) || state.joins.has(addr)) return;
  const [min, max] = state.config.joinFirstMs;
  state.joins.set(addr, {
    addr,
    seed: false,
    attempts: 0,
    delayMs: max,
    nextMs: env.nowMs + uniform(env, min, max),
  });
}

export function joinTimers(draft: Edit): void {
  const { state, env } = draft;
  for (const join of [...state.joins.values()]) {
    if (join.nextMs > env.nowMs) continue;
    if ([...state.peers.values()].some((peer) => isLive(peer) && addressesOf(peer).includes(join.addr))) {
      settle(draft, join.addr);
      continue;
    }
    if (!join.seed && join.attempts >= state.config.joinAttempts && state.live > 0) {
      state.joins.delete(join.addr);
      continue;
    }
    state.seq += 1;
    send(draft, join.addr, { kind: 'ping', seq: state.seq, target: null, news: takeNews(draft) });
    const { seedRetryMs, aloneRetryMs, joinMaxMs } = state.config;
    const max = join.seed ? seedRetryMs : state.live === 0 ? aloneRetryMs : joinMaxMs;
    const delayMs = nextBackoffMs({ firstMs: 0, maxMs: max }, join.delayMs, uniform(env, 0.5, 1.5));
    state.joins.set(join.addr, { ...join, attempts: join.attempts + 1, delayMs, nextMs: env.nowMs + delayMs });
  }
}

/** A node answered from this address. */
export function settle(draft: Edit, addr: string): void {
  const { state, env } = draft;
  const join = state.joins.get(addr);
  if (join === undefined) return;
  if (!join.seed) {
    state.joins.delete(addr);
    return;
  }
  const [, delayMs] = state.config.joinFirstMs;
  state.joins.set(addr, { ...join, attempts: 0, delayMs, nextMs: env.nowMs + state.config.seedRetryMs });
}

// Decides how soon after a write a transfer may start. Each one is paid for with a multiple of its own duration.
import type { Lane, SenderState } from './state.ts';

/** Transfers that follow writes take at most this share of a host's time, so its programs lose less than that. */
const share = 1 / 10;
/** A lane may be this far behind with paying, so that the first few writes after a quiet time are all sent at once. */
const creditMs = 20_000;
/** The regular interval has begun the next transfer by then, so a higher debt would only outlast the load. */
const maxWaitMs = 8_000;

export function promptAtMs({ paidAtMs }: Lane): number {
  return paidAtMs - creditMs;
}

/** The lane's `paidAtMs` after a transfer. Lanes that are busy together divide the share, because they have one disk. */
export function paidAfter({ lanes }: SenderState, lane: Lane, startMs: number, nowMs: number): number {
  const others = [...lanes.values()].filter((each) => each !== lane && each.paidAtMs > nowMs);
  const priceMs = ((nowMs - startMs) / share) * (1 + others.length);
  return Math.min(Math.max(lane.paidAtMs, startMs) + priceMs, nowMs + creditMs + maxWaitMs);
}

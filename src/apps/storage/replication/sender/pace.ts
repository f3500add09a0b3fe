// Decides how soon after a write a transfer may start. Each one is paid for with a multiple of its own duration.
import type { KeptVolume } from '../../model/keeper-api.ts';
import type { Lane, Progress, SenderState } from './state.ts';

/** Transfers that follow writes take at most this share of a host's time, so its programs lose less than that. */
const share = 1 / 10;
/** A lane may be this far behind with paying, so that the first few writes after a quiet time are all sent at once. */
const creditMs = 20_000;
/** The regular interval has begun the next transfer by then, so a higher debt would only outlast the load. */
const maxWaitMs = 8_000;

/** A failover has to add this much of a received log to the copy, and what was written during the next transfer. */
const maxStreamedBytes = 48 * 2 ** 20;
/** Leaves half of the time after which a copy counts as behind to its transfer. */
const maxStreamedMs = 28_000;

/** For a copy whose host receives the log. A transfer would only shorten that log, and it lowers the rate of commits. */
export function canWait({ live, snapshots }: KeptVolume, known: Progress, nowMs: number): boolean {
  const [written, copied] = [live?.log?.segmentEnd, snapshots.find(({ id }) => id === known.snapshot)?.log?.end];
  if (written === undefined || copied === undefined || known.problem !== null) return false;
  return written - copied <= maxStreamedBytes && nowMs - known.freshAtMs < maxStreamedMs;
}

export function promptAtMs({ paidAtMs }: Lane): number {
  return paidAtMs - creditMs;
}

/** The lane's `paidAtMs` after a transfer. Lanes that are busy together divide the share, because they have one disk. */
export function paidAfter({ lanes }: SenderState, lane: Lane, startMs: number, nowMs: number): number {
  const others = [...lanes.values()].filter((each) => each !== lane && each.paidAtMs > nowMs);
  const priceMs = ((nowMs - startMs) / share) * (1 + others.length);
  return Math.min(Math.max(lane.paidAtMs, startMs) + priceMs, nowMs + creditMs + maxWaitMs);
}

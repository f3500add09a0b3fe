/**
 * Detects repeated packets. Each node numbers its datagrams from 1 in each life, and lives only increase (memory.ts).
 * So for each sender it is enough to store the life, the highest number, and which of the 256 numbers below it have
 * arrived.
 */
export interface ReplayGuard {
  check(sender: string, life: number, counter: number, nowMs: number): ReplayVerdict;
}

/**
 * `earlier-life`: a replayed packet, another machine with the same id, or a node that lost its memory and whose clock
 * was set back.
 */
export type ReplayVerdict = 'new' | 'replayed' | 'earlier-life';

/** Datagrams can arrive out of order by a few positions, but not by hundreds. */
const window = 256;
const mask = (1n << BigInt(window)) - 1n;
/**
 * A node that lost its memory and whose clock was set back is accepted again once its former life has been silent for
 * this long.
 */
const lapseMs = 600_000;
/** Only senders with the cluster's key are counted. The limit is ten times the largest expected cluster. */
const maxSenders = 10_000;

interface Sender {
  readonly life: number;
  readonly highest: number;
  /** Bit n is set if the packet `highest - n` has arrived. */
  readonly came: bigint;
  readonly lastMs: number;
}

export function createReplayGuard(): ReplayGuard {
  // Ordered by the last packet, so that the sender that was silent longest is dropped first.
  const senders = new Map<string, Sender>();

  const keep = (id: string, sender: Sender): 'new' => {
    senders.delete(id);
    senders.set(id, sender);
    if (senders.size > maxSenders) {
      const [oldest] = senders.keys();
      if (oldest !== undefined) senders.delete(oldest);
    }
    return 'new';
  };

  return {
    check(id, life, counter, nowMs) {
      const known = senders.get(id);
      const fresh: Sender = { life, highest: counter, came: 1n, lastMs: nowMs };
      if (known === undefined || life > known.life) return keep(id, fresh);
      if (life < known.life) return nowMs - known.lastMs >= lapseMs ? keep(id, fresh) : 'earlier-life';
      const ahead = counter - known.highest;
      if (ahead > 0) {
        const came = ahead >= window ? 1n : ((known.came << BigInt(ahead)) | 1n) & mask;
        return keep(id, { life, highest: counter, came, lastMs: nowMs });
      }
      // Too old to decide. Losing a datagram is allowed, handling it twice is not.
      if (-ahead >= window) return 'replayed';
      const bit = 1n << BigInt(-ahead);
      if ((known.came & bit) !== 0n) return 'replayed';
      return keep(id, { ...known, came: known.came | bit, lastMs: nowMs });
    },
  };
}

import type { JsonReply, Refusal } from '../../http/route.ts';

/** The number of samples that a query may still read. */
export interface Budget {
  samples: number;
}

/**
 * Limits the work that one client causes on the event loop. Each client may read a number of samples per second on
 * average, and more for a short time. A query is accepted if its client has no debt. What it has read is charged
 * afterwards.
 */
export interface CostLimit {
  /** Returns null if the query is accepted, otherwise the seconds to wait. */
  refusal(client: string): number | null;
  charge(client: string, samples: number): void;
}

/** Reading and sending a sample takes about 0.1 µs, so a client can use a fifth of the event loop. */
const samplesPerSecond = 2_000_000;
/** Enough for ten of the largest queries. */
const burst = 20_000_000;
/** The cost of a query to all hosts, whatever it reads there: four per second on average. */
export const clusterQueryCost = 500_000;
/** Beyond this number, clients without debt are removed. */
const maxClients = 1_000;

export function costLimit(nowMs: () => number = () => performance.now()): CostLimit {
  const owed = new Map<string, { readonly samples: number; readonly at: number }>();

  /** Below the burst limit it is credit, above it debt. */
  const owes = (client: string): number => {
    const known = owed.get(client);
    if (known === undefined) return 0;
    return Math.max(0, known.samples - ((nowMs() - known.at) * samplesPerSecond) / 1000);
  };

  return {
    refusal(client) {
      const debt = owes(client) - burst;
      return debt <= 0 ? null : Math.ceil(debt / samplesPerSecond);
    },
    charge(client, samples) {
      if (samples <= 0) return;
      owed.set(client, { samples: owes(client) + samples, at: nowMs() });
      if (owed.size <= maxClients) return;
      for (const each of [...owed.keys()]) if (owes(each) === 0) owed.delete(each);
    },
  };
}

/** The reply if a query is refused. */
export function tooMuchAsked(seconds: number): JsonReply<Refusal> {
  const error = `too much data requested: try again in ${seconds} s`;
  return { status: 429, json: { error }, headers: { 'retry-after': String(seconds) } };
}

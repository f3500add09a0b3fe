import { workOn } from '../../base/at-once.ts';
import type { PeerRequest } from '../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';

/** Sends a signed HTTP request to each peer once, and returns the answers that arrive before the deadline. */

export type PeerPost = Pick<PeerClient, 'postJson'>;

export interface Pull<T> {
  readonly deadlineMs: number;
  /** The largest accepted reply of a peer; default: 1 MiB. */
  readonly maxBytes?: number;
  /** Rejects or returns null if the reply is invalid. */
  readonly ask: (request: PeerRequest) => Promise<T | null>;
}

const maxInFlight = 64;

/** The answers that arrived in time, by node id. */
export async function pull<T>(
  peers: readonly { readonly id: string; readonly addr: string }[],
  { deadlineMs, maxBytes = 1024 * 1024, ask }: Pull<T>,
): Promise<ReadonlyMap<string, T>> {
  const answers = new Map<string, T>();
  if (peers.length === 0) return answers;
  const deadline = performance.now() + deadlineMs;
  const asked = workOn(peers, maxInFlight, async (peer) => {
    const left = deadline - performance.now();
    if (left <= 0) return;
    try {
      const answer = await ask({ addr: peer.addr, timeoutMs: left, maxBytes });
      if (answer !== null && performance.now() <= deadline) answers.set(peer.id, answer);
    } catch {
      // The caller lists the host as missing.
    }
  });
  let timer: NodeJS.Timeout | undefined;
  const timeUp = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, deadlineMs);
  });
  await Promise.race([asked, timeUp]);
  clearTimeout(timer);
  // Ignores later answers.
  return new Map(answers);
}

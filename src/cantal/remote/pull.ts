import { workOn } from '../../base/at-once.ts';

/** Sends a signed HTTP request to each peer once, and returns the answers that arrive before the deadline. */

export interface PeerPost {
  postJson(addr: string, path: string, body: unknown, timeoutMs: number, maxBytes: number): Promise<unknown>;
}

export interface Pull<T> {
  readonly http: PeerPost;
  readonly path: string;
  readonly body: unknown;
  readonly deadlineMs: number;
  /** The largest accepted reply of a peer; default: 1 MiB. */
  readonly maxBytes?: number;
  /** Returns null if the reply is invalid. */
  readonly read: (reply: unknown) => T | null;
}

const maxInFlight = 64;

/** The answers that arrived in time, by node id. */
export async function pull<T>(
  peers: readonly { readonly id: string; readonly addr: string }[],
  { http, path, body, deadlineMs, maxBytes = 1024 * 1024, read }: Pull<T>,
): Promise<ReadonlyMap<string, T>> {
  const answers = new Map<string, T>();
  if (peers.length === 0) return answers;
  const deadline = performance.now() + deadlineMs;
  const asked = workOn(peers, maxInFlight, async (peer) => {
    const left = deadline - performance.now();
    if (left <= 0) return;
    try {
      const answer = read(await http.postJson(peer.addr, path, body, left, maxBytes));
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

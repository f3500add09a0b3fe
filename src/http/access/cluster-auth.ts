import { createHash, createHmac, randomBytes, timingSafeEqual } from 'node:crypto';

/**
 * Authenticates requests between agents with the cluster key. An HMAC-SHA256 covers the request, its receiver and a
 * nonce, so that no part can be changed and the request cannot be replayed, neither here nor to another node. The reply
 * has an HMAC of its status and body, bound to the request's nonce. This authenticates, but does not encrypt.
 */
export interface SignedRequest {
  readonly method: string;
  /** The path and the query as sent. */
  readonly target: string;
  /** The Host header. It binds the request to one node. */
  readonly host: string;
  readonly body: Uint8Array;
}

/** The values that are sent in headers. */
export interface Proof {
  /** Milliseconds since the epoch on the sender's clock. */
  readonly date: string;
  readonly nonce: string;
  readonly mac: string;
}

export const proofHeaders = {
  date: 'x-stellwerk-date',
  nonce: 'x-stellwerk-nonce',
  mac: 'x-stellwerk-mac',
} as const;

/**
 * The largest accepted clock difference between two nodes. It is enough for nodes without time synchronisation, and
 * keeps the list of nonces short.
 */
export const clockToleranceMs = 30_000;
/**
 * Limit of stored nonces: two windows with 500 requests a second. If it is reached, requests are refused, because
 * dropping nonces would allow replays.
 */
const maxNonces = 60_000;

function macOf(key: Uint8Array, request: SignedRequest, date: string, nonce: string): Buffer {
  const digest = createHash('sha256').update(request.body).digest('hex');
  return createHmac('sha256', key)
    .update(['stellwerk request 1', request.method, request.target, request.host, date, nonce, digest].join('\n'))
    .digest();
}

export function prove(key: Uint8Array, request: SignedRequest, nowMs: number): Proof {
  const date = String(nowMs);
  const nonce = randomBytes(16).toString('hex');
  return { date, nonce, mac: macOf(key, request, date, nonce).toString('hex') };
}

export function proveReply(key: Uint8Array, nonce: string, status: number, body: Uint8Array | string): string {
  const digest = createHash('sha256').update(body).digest('hex');
  return createHmac('sha256', key).update(['stellwerk reply 1', nonce, status, digest].join('\n')).digest('hex');
}

export function checkReply(
  keys: readonly Uint8Array[],
  nonce: string,
  status: number,
  body: Uint8Array,
  mac: string,
): boolean {
  return keys.some((key) => sameHex(proveReply(key, nonce, status, body), mac));
}

export type Verdict =
  | { readonly kind: 'proven'; readonly key: Uint8Array; readonly nonce: string }
  | { readonly kind: 'refused'; readonly reason: string };

export interface ClusterGate {
  check(request: SignedRequest, proof: Proof, nowMs: number): Verdict;
}

/** Stores each nonce as long as its date would be accepted. */
export function clusterGate(keys: readonly Uint8Array[]): ClusterGate {
  // Entries are roughly in order of expiry, so removing old ones checks only a few.
  const seen = new Map<string, number>();

  const forget = (nowMs: number): void => {
    for (const [nonce, expires] of seen) {
      if (expires > nowMs) break;
      seen.delete(nonce);
    }
  };

  return {
    check(request, proof, nowMs) {
      const date = /^\d{1,15}$/.test(proof.date) ? Number(proof.date) : Number.NaN;
      if (!(Math.abs(date - nowMs) <= clockToleranceMs)) {
        return refused(`the clocks differ by more than ${clockToleranceMs / 1000} s, or the request is old`);
      }
      if (!/^[0-9a-f]{32}$/.test(proof.nonce)) return refused('the nonce is not 32 hex digits');
      const key = keys.find((each) =>
        sameHex(macOf(each, request, proof.date, proof.nonce).toString('hex'), proof.mac),
      );
      if (key === undefined) return refused('not signed with a key of this cluster');
      // Only holders of the key reach this point, so others cannot fill the list.
      forget(nowMs);
      if (seen.has(proof.nonce)) return refused('this request was already received');
      if (seen.size >= maxNonces) return refused('too many requests from peers at once');
      // The latest time at which the request's date could still be accepted.
      seen.set(proof.nonce, nowMs + 2 * clockToleranceMs + 1);
      return { kind: 'proven', key, nonce: proof.nonce };
    },
  };
}

function refused(reason: string): Verdict {
  return { kind: 'refused', reason };
}

function sameHex(a: string, b: string): boolean {
  const left = Buffer.from(a, 'utf8');
  const right = Buffer.from(b, 'utf8');
  return left.length === right.length && timingSafeEqual(left, right);
}

/** Lets a client retry a request after a lost response. The Idempotency-Key header identifies the retry. */
export interface Idempotency<Reply> {
  /**
   * Calls `begin` for a new key, and returns the same result for later uses of the key. Returns 'other' if the key was
   * used for a different request.
   */
  once(key: string, fingerprint: string, begin: () => Attempt<Reply>): Attempt<Reply> | 'other';
  /** Stores a result that arrived after `final` had timed out. */
  amend(key: string, reply: Reply): void;
}

export interface Attempt<Reply> {
  /** Resolves when the request is accepted or rejected. */
  readonly registered: Promise<Reply>;
  /** Resolves with the result. */
  readonly final: Promise<Reply>;
}

export interface IdempotencyOptions<Reply> {
  readonly nowMs: () => number;
  /** True if the attempt had no effect and never will, so the key may be retried. */
  readonly isVain: (reply: Reply) => boolean;
  readonly bytesOf: (reply: Reply) => number;
}

/** Retries come within minutes, but a daily job that uses the date as its key must not run twice. */
export const keptMs = 86_400_000;
/** Above this limit, the oldest keys are evicted. */
export const maxKeys = 10_000;
export const maxAnswerBytes = 16 * 1024 * 1024;

/** Null: the header is absent or valid. */
export function keyProblem(key: string | null | undefined): string | null {
  return key == null || /^[!-~]{1,255}$/.test(key) ? null : 'Idempotency-Key: 1 to 255 visible ASCII characters';
}

interface Known<Reply> {
  attempt: Attempt<Reply>;
  readonly fingerprint: string;
  readonly atMs: number;
  bytes: number;
}

export function idempotency<Reply>({ nowMs, isVain, bytesOf }: IdempotencyOptions<Reply>): Idempotency<Reply> {
  // In arrival order.
  const known = new Map<string, Known<Reply>>();
  let bytes = 0;

  const forget = (key: string, entry: Known<Reply>): void => {
    if (known.get(key) !== entry) return;
    known.delete(key);
    bytes -= entry.bytes;
  };
  const trim = (): void => {
    for (const [key, entry] of known) {
      const isOver = known.size > maxKeys || bytes > maxAnswerBytes;
      if (!isOver && nowMs() - entry.atMs < keptMs) return;
      forget(key, entry);
    }
  };

  return {
    amend(key, reply) {
      const entry = known.get(key);
      if (entry === undefined) return;
      if (isVain(reply)) forget(key, entry);
      else entry.attempt = { ...entry.attempt, final: Promise.resolve(reply) };
    },
    once(key, fingerprint, begin) {
      trim();
      const old = known.get(key);
      if (old !== undefined) return old.fingerprint === fingerprint ? old.attempt : 'other';
      const entry: Known<Reply> = { attempt: begin(), fingerprint, atMs: nowMs(), bytes: 0 };
      known.set(key, entry);
      const settled = (reply: Reply): void => {
        if (isVain(reply)) forget(key, entry);
      };
      void entry.attempt.registered.then(settled);
      void entry.attempt.final.then((reply) => {
        settled(reply);
        if (known.get(key) !== entry) return;
        entry.bytes = bytesOf(reply);
        bytes += entry.bytes;
        trim();
      });
      return entry.attempt;
    },
  };
}

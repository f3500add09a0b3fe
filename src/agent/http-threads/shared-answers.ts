export interface SharedAnswers<Reply> {
  /**
   * Returns the answer to a question that was asked since the last change, or calls `ask`. If all clients that wait for
   * the answer leave, calls `cancel` of the result of `ask`.
   */
  get(key: string, ask: () => Asked<Reply>): Shared<Reply>;
  /** From now on, questions need a new answer. */
  changed(): void;
  /** Number of questions that shared an answer. */
  shared(): number;
}

export interface Asked<Reply> {
  readonly reply: Promise<Reply>;
  cancel(): void;
}

export interface Shared<Reply> extends Asked<Reply> {
  readonly isFirst: boolean;
  /** Counts one more question that shares the answer. Returns false instead if the answer is outdated. */
  reuse(): boolean;
}

export interface SharedAnswersOptions<Reply> {
  /** Null: the reply cannot be shared. */
  readonly bytesOf: (reply: Reply) => number | null;
  /** The longest time for which an answer is reused if nothing changes. */
  readonly longestMs: number;
  /** Total size of the stored answers. Beyond it the oldest ones are removed. */
  readonly maxBytes: number;
  readonly nowMs?: () => number;
}

interface Entry<Reply> {
  readonly asked: Asked<Reply>;
  waiting: number;
  /** When the answer was complete; null: not yet. */
  madeMs: number | null;
  bytes: number;
}

/**
 * Computes one answer for equal requests: for those that arrive before it is ready, and for those until the next
 * change.
 */
export function sharedAnswers<Reply>({
  bytesOf,
  longestMs,
  maxBytes,
  nowMs = () => performance.now(),
}: SharedAnswersOptions<Reply>): SharedAnswers<Reply> {
  let entries = new Map<string, Entry<Reply>>();
  let bytes = 0;
  let shared = 0;

  const drop = (key: string, entry: Entry<Reply>): void => {
    if (entries.get(key) !== entry) return;
    entries.delete(key);
    bytes -= entry.bytes;
  };

  const keep = (key: string, entry: Entry<Reply>, reply: Reply): void => {
    if (entries.get(key) !== entry) return;
    const size = bytesOf(reply);
    if (size === null) {
      drop(key, entry);
      return;
    }
    entry.madeMs = nowMs();
    entry.bytes = size;
    bytes += entry.bytes;
    for (const [oldKey, old] of entries) {
      if (bytes <= maxBytes) break;
      if (old.madeMs !== null) drop(oldKey, old);
    }
  };

  return {
    get(key, ask) {
      let entry = entries.get(key);
      let isFirst = false;
      if (entry !== undefined && entry.madeMs !== null && nowMs() - entry.madeMs > longestMs) {
        drop(key, entry);
        entry = undefined;
      }
      if (entry === undefined) {
        const made: Entry<Reply> = { asked: ask(), waiting: 0, madeMs: null, bytes: 0 };
        entry = made;
        isFirst = true;
        entries.set(key, made);
        made.asked.reply.then(
          (reply) => keep(key, made, reply),
          () => drop(key, made),
        );
      } else shared += 1;
      const found = entry;
      found.waiting += 1;
      let left = false;
      return {
        isFirst,
        reply: found.asked.reply,
        reuse() {
          if (entries.get(key) !== found || found.madeMs === null || nowMs() - found.madeMs > longestMs) return false;
          shared += 1;
          return true;
        },
        cancel() {
          if (left) return;
          left = true;
          found.waiting -= 1;
          if (found.waiting > 0 || found.madeMs !== null) return;
          drop(key, found);
          found.asked.cancel();
        },
      };
    },
    changed() {
      entries = new Map();
      bytes = 0;
    },
    shared: () => shared,
  };
}

/**
 * The order in which requests are served if the owner is busy: health checks and peers first, then administrators.
 */
export type Rank = 'health' | 'peer' | 'admin' | 'reader';

const order: readonly Rank[] = ['health', 'peer', 'admin', 'reader'];

export interface RequestQueueOptions {
  /** Requests of readers and administrators that the owner's thread handles at the same time. */
  readonly atOnce: number;
  /**
   * The share of the owner's time for answers to readers, above 0 up to 1. With a quarter, the next answer starts 30 ms
   * after one that took 10 ms. Peers, health checks and changes are not delayed.
   */
  readonly share: number;
  /**
   * Requests whose answers wait for something outside the owner's thread, such as peers. Each may cost more than its
   * time in that thread.
   */
  readonly elsewhere: number;
  /** Requests of each rank that may wait. */
  readonly max: number;
  /** A request that has waited this long is refused. */
  readonly longestWaitMs: number;
  readonly nowMs?: () => number;
}

export interface Question {
  readonly rank: Rank;
  /** It changes something or comes from a peer, so it goes to the owner at once. */
  readonly urgent: boolean;
  send(): void;
  /** Called if too many requests wait, or if this one has waited too long. */
  refuse(retryAfterS: number): void;
}

/** The queue of requests to the thread that owns the state. */
export interface RequestQueue {
  put(question: Question): void;
  /** The client has left. Returns true if the request was not sent to the owner yet. */
  cancel(question: Question): boolean;
  /** The owner's thread has finished its part, but the answer is not ready yet. */
  waits(question: Question, tookMs: number): void;
  done(question: Question, tookMs: number): void;
  waiting(): number;
  /**
   * Refuses requests that have waited too long. Must be called regularly, because a blocked owner takes no requests.
   */
  expire(): void;
  /** The owner has lost all its requests. */
  reset(): void;
}

export function requestQueue({
  atOnce,
  share,
  elsewhere,
  max,
  longestWaitMs,
  nowMs = () => performance.now(),
}: RequestQueueOptions): RequestQueue {
  const queues = new Map(order.map((rank) => [rank, new Map<Question, number>()] as const));
  const sent = new Set<Question>();
  const absent = new Set<Question>();
  let notBeforeMs = 0;
  let timer: NodeJS.Timeout | null = null;

  const waiting = (): number => [...queues.values()].reduce((sum, { size }) => sum + size, 0);

  const next = (): Question | null => {
    for (const rank of order) {
      for (const [question, sinceMs] of queues.get(rank) ?? []) {
        queues.get(rank)?.delete(question);
        if (nowMs() - sinceMs <= longestWaitMs) return question;
        question.refuse(retryAfterS);
      }
    }
    return null;
  };

  const pump = (): void => {
    while (sent.size < atOnce && absent.size < elsewhere) {
      const pauseMs = notBeforeMs - nowMs();
      if (pauseMs > 0) {
        if (timer === null && waiting() > 0) {
          timer = setTimeout(() => {
            timer = null;
            pump();
          }, pauseMs);
        }
        return;
      }
      const question = next();
      if (question === null) return;
      sent.add(question);
      question.send();
    }
  };

  const free = (question: Question, tookMs: number): void => {
    if (!question.urgent) notBeforeMs = Math.max(notBeforeMs, nowMs() + tookMs * (1 / share - 1));
    sent.delete(question);
    pump();
  };

  return {
    put(question) {
      if (question.urgent) return question.send();
      const queue = queues.get(question.rank);
      if (queue === undefined || queue.size >= max) return question.refuse(retryAfterS);
      queue.set(question, nowMs());
      pump();
    },
    cancel: (question) => queues.get(question.rank)?.delete(question) ?? false,
    waits(question, tookMs) {
      if (!question.urgent) absent.add(question);
      free(question, tookMs);
    },
    done(question, tookMs) {
      absent.delete(question);
      free(question, tookMs);
    },
    waiting,
    expire() {
      for (const queue of queues.values()) {
        for (const [question, sinceMs] of queue) {
          if (nowMs() - sinceMs <= longestWaitMs) break;
          queue.delete(question);
          question.refuse(retryAfterS);
        }
      }
    },
    reset() {
      sent.clear();
      absent.clear();
      notBeforeMs = 0;
      pump();
    },
  };
}

/** By then the queue is shorter, or a new scan has finished. */
export const retryAfterS = 2;

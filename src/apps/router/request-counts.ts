export interface Requests {
  readonly requests: number;
  /** Answers with a status of 500 or more. */
  readonly errors: number;
}

const keptSeconds = 600;

/** The requests of one process: totals, and each of the last 600 seconds. */
export class RequestCounts {
  requests = 0;
  errors = 0;
  timeMs = 0;
  readonly #seconds = new Map<number, { requests: number; errors: number }>();

  add(second: number, status: number, timeMs: number): void {
    const errors = status >= 500 ? 1 : 0;
    this.requests += 1;
    this.errors += errors;
    // The lifetime of a WebSocket is not a response time.
    if (status !== 101) this.timeMs += timeMs;
    const bucket = this.#seconds.get(second);
    if (bucket !== undefined) {
      bucket.requests += 1;
      bucket.errors += errors;
      return;
    }
    this.#seconds.set(second, { requests: 1, errors });
    for (const oldest of this.#seconds.keys()) {
      if (Math.abs(second - oldest) <= keptSeconds) break;
      this.#seconds.delete(oldest);
    }
  }

  /** A second belongs to the interval in which it begins, so adjacent intervals count nothing twice. */
  between(fromMs: number, toMs: number): Requests {
    const sum = { requests: 0, errors: 0 };
    for (const [second, { requests, errors }] of this.#seconds) {
      if (second * 1000 < fromMs || second * 1000 >= toMs) continue;
      sum.requests += requests;
      sum.errors += errors;
    }
    return sum;
  }
}

/** Counts lines that begin with `TIME PROCESS STATUS DURATION`, both times in seconds. Ignores other processes. */
export function countLines(text: string, byProcess: ReadonlyMap<string, RequestCounts>): void {
  const fields = /(\d+)\.\d+ (\S+) (\d+) (\d+\.\d+)/y;
  let start = 0;
  do {
    fields.lastIndex = start;
    const found = fields.exec(text);
    if (found !== null) {
      byProcess.get(found[2] ?? '')?.add(Number(found[1]), Number(found[3]), Math.round(Number(found[4]) * 1000));
    }
    start = text.indexOf('\n', start) + 1;
  } while (start > 0);
}

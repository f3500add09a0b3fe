import { RequestDetails } from './request-details.ts';
import { type Answers, type Sample, sampleOf, slowMs } from './samples.ts';

export interface Requests {
  readonly requests: number;
  /** Answers with a status of 500 or more. */
  readonly errors: number;
  /** Those of them with status 504. */
  readonly timeouts: number;
  /** Answers with a status below 400. */
  readonly accepted: number;
  /** Answers with a status of 4xx to a known kind of request. A scanner causes none. */
  readonly refused: number;
}

type Counts = { -readonly [Name in keyof Requests]: number };

interface Bucket extends Counts {
  /** `refused`, by the second in which their kind was first accepted. */
  refusals?: Map<number, number>;
}

const keptSeconds = 600;
const maxKinds = 1_000;
const maxSamples = 2_000;
/** Longer than the mark of a sample. */
const tailLength = 32;
const maxKindLength = 200;
/** Limits the work for a busy app. Its frequent kinds are among these anyway. */
const samplesPerSecond = 50;
/** The client has caused these by being too slow or too fast, or by leaving. */
const clientStatuses = [408, 429, 499];
/** During an update, the pages of each release ask the instances of the other one for files that those lack. */
const assetPattern = /\.(?:avif|css|gif|ico|jpe?g|[cm]?js|map|otf|png|svg|ttf|wasm|webp|woff2?)$/i;

function noCounts(): Counts {
  return { requests: 0, errors: 0, timeouts: 0, accepted: 0, refused: 0 };
}

/** The requests of one process: totals, and each of the last 600 seconds. */
export class RequestCounts {
  requests = 0;
  errors = 0;
  timeMs = 0;
  readonly details = new RequestDetails();
  readonly #seconds = new Map<number, Bucket>();
  /** The second in which each kind of request was first accepted. The most recently used one is last. */
  readonly #kinds = new Map<string, number>();
  #answers = { requests: 0, troubles: 0, samples: [] as Sample[] };

  /** `kindOf` returns the same text for similar requests, or null if the request is unknown. */
  add(second: number, status: number, timeMs: number, kindOf: () => string | null): void {
    const bucket = this.#seconds.get(second) ?? this.#newBucket(second);
    this.requests += 1;
    bucket.requests += 1;
    this.#answers.requests += 1;
    if (status >= 500 || (timeMs >= slowMs && status !== 101)) this.#answers.troubles += 1;
    // The lifetime of a WebSocket is not a response time.
    if (status !== 101) this.timeMs += timeMs;
    if (status >= 500) {
      this.errors += 1;
      bucket.errors += 1;
      if (status === 504) bucket.timeouts += 1;
    } else if (status < 400) {
      bucket.accepted += 1;
      if (bucket.accepted <= samplesPerSecond) this.#remember(kindOf(), second);
    } else if (!clientStatuses.includes(status)) {
      const kind = kindOf() ?? '';
      const since = status === 404 && assetPattern.test(kind) ? undefined : this.#kinds.get(kind);
      if (since === undefined) return;
      bucket.refusals ??= new Map();
      bucket.refusals.set(since, (bucket.refusals.get(since) ?? 0) + 1);
    }
  }

  addSample(sample: Sample | null): void {
    if (sample !== null && this.#answers.samples.length < maxSamples) this.#answers.samples.push(sample);
  }

  takeAnswers(): Answers {
    const taken = this.#answers;
    this.#answers = { requests: 0, troubles: 0, samples: [] };
    return taken;
  }

  /**
   * A second belongs to the interval in which it begins, so adjacent intervals count nothing twice. A kind of request is
   * known if it was accepted in a second that has ended by `knownByMs`.
   */
  between(fromMs: number, toMs: number, knownByMs = Number.POSITIVE_INFINITY): Requests {
    const sum = noCounts();
    const names = Object.keys(sum) as readonly (keyof Counts)[];
    for (const [second, counts] of this.#seconds) {
      if (second * 1000 < fromMs || second * 1000 >= toMs) continue;
      for (const name of names) sum[name] += counts[name];
      for (const [since, count] of counts.refusals ?? []) if ((since + 1) * 1000 <= knownByMs) sum.refused += count;
    }
    return sum;
  }

  #newBucket(second: number): Bucket {
    const bucket = noCounts();
    this.#seconds.set(second, bucket);
    for (const oldest of this.#seconds.keys()) {
      if (Math.abs(second - oldest) <= keptSeconds) break;
      this.#seconds.delete(oldest);
    }
    return bucket;
  }

  #remember(kind: string | null, second: number): void {
    if (kind === null) return;
    const since = this.#kinds.get(kind) ?? second;
    this.#kinds.delete(kind);
    // A part of a string would keep the whole piece of the log in memory.
    this.#kinds.set(Buffer.from(kind).toString(), since);
    const [oldest = ''] = this.#kinds.keys();
    if (this.#kinds.size > maxKinds) this.#kinds.delete(oldest);
  }
}

/**
 * Counts lines that begin with `TIME PROCESS STATUS DURATION`, both times in seconds. Ignores other processes. Refusals
 * and paths are counted only if `CLIENT HOST "METHOD PATH` follows.
 */
export function countLines(text: string, byProcess: ReadonlyMap<string, RequestCounts>): void {
  const fields = /(\d+)\.\d+ (\S+) (\d+) (\d+\.\d+)/y;
  const request = / \S+ (\S+) "(\S+ [^\s?"]+)/y;
  let asked: RegExpExecArray | null = null;
  const kindOf = (): string | null => {
    const [, host, target] = asked ?? [];
    // Pages that differ only in an id are of one kind.
    return target
      ? `${host} ${target.slice(0, maxKindLength).replace(/[\da-f-]{16,}|(?<=\/)\d+(?=\/|$)/g, '0')}`
      : null;
  };
  let start = 0;
  do {
    fields.lastIndex = start;
    const found = fields.exec(text);
    const counts = byProcess.get(found?.[2] ?? '');
    const end = text.indexOf('\n', start);
    if (found !== null && counts !== undefined) {
      const [second, status, timeMs] = [Number(found[1]), Number(found[3]), Math.round(Number(found[4]) * 1000)];
      request.lastIndex = fields.lastIndex;
      asked = request.exec(text);
      counts.add(second, status, timeMs, kindOf);
      counts.details.add(second, asked?.[2] ?? null, status, timeMs);
      if (end > start && text[end - 1] !== '"')
        counts.addSample(sampleOf(text.slice(Math.max(start, end - tailLength), end), second, status, timeMs));
    }
    start = end + 1;
  } while (start > 0);
}

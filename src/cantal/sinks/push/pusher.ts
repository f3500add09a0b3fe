import { redactCredentials } from '../../../base/credentials.ts';
import type { SeriesSource } from '../../query/source.ts';
import { retryDelayMs } from '../backoff.ts';
import { startOf } from '../moment.ts';
import { type Batch, newBatch } from './batch.ts';
import type { PushPart } from './part.ts';
import { type PostOptions, post } from './post.ts';

export interface PusherOptions extends PostOptions {
  /** Returns the current history. */
  readonly source: () => SeriesSource;
  /** Encodes the next request of a batch. */
  readonly part: (batch: Batch) => Promise<PushPart>;
  /** Older scans are dropped; null: only those that are no longer in the history. */
  readonly longestLagMs: number | null;
  /** Uniform in [0, 1); default Math.random. */
  readonly random?: () => number;
}

export interface PushStatus {
  /** Its credentials are masked. */
  readonly url: string;
  /** Whether the last request was accepted. */
  readonly connected: boolean;
  /** Number of waiting scans. They are read from the history and not kept in a queue. */
  readonly queued: number;
  /** Number of sent samples. */
  readonly sent: number;
  /** Number of samples that the receiver refused permanently. */
  readonly refused: number;
  /** Scans that became too old before the receiver was available again. */
  readonly dropped: number;
  /** Number of failed requests. */
  readonly failures: number;
  readonly lastError: string | null;
  /** Why the last request was not accepted completely; null: it was. */
  readonly rejected: string | null;
}

export interface Pusher {
  /** Indicates that there may be data to send. */
  poke(): void;
  status(): PushStatus;
  /** Waits at most this long until the remaining data is sent. */
  stop(graceMs: number): Promise<void>;
}

/** The longest delay that a receiver may request. */
const longestWaitMs = 300_000;

/**
 * Sends all samples that the history has received since the last request, one request at a time. Repeats failed
 * requests.
 */
export function startPusher(options: PusherOptions): Pusher {
  const { random = Math.random } = options;
  const first = options.source();
  let sentUntilMs = startOf(first);
  let { movedMs } = first;
  /** The batch that is being sent, and its request, which is repeated until it is accepted or refused. */
  let batch: Batch | null = null;
  let request: PushPart | null = null;
  let running: Promise<void> | null = null;
  let retry: NodeJS.Timeout | undefined;
  let waiting = false;
  let inRow = 0;
  let stopped = false;
  const end = new AbortController();
  const counts = { sent: 0, refused: 0, dropped: 0, failures: 0 };
  let connected = false;
  let lastError: string | null = null;
  let rejected: string | null = null;

  /** The current history. If the clock was set, moves the time of the last sent sample too. */
  const source = (): SeriesSource => {
    const now = options.source();
    const by = now.movedMs - movedMs;
    if (by !== 0) {
      const moved = (one: Batch | null): Batch | null =>
        one === null ? null : { ...one, afterMs: one.afterMs + by, untilMs: one.untilMs + by };
      sentUntilMs += by;
      batch = moved(batch);
      request = request === null ? null : { ...request, rest: moved(request.rest) };
      ({ movedMs } = now);
    }
    return now;
  };

  /** Skips scans that are too old or no longer in the history. */
  const giveUpOld = (): void => {
    const { longestLagMs } = options;
    if (longestLagMs === null) return;
    const times = source().scanTimes;
    const floor = (times[0] ?? 0) - longestLagMs;
    if (sentUntilMs >= floor) return;
    counts.dropped += times.filter((time) => time > sentUntilMs && time <= floor).length;
    sentUntilMs = floor;
    batch = null;
    request = null;
  };

  const prepare = async (): Promise<typeof request> => {
    if (batch === null) {
      giveUpOld();
      batch = newBatch(source().scanTimes, sentUntilMs);
    }
    // Moves the batch if the clock was set.
    source();
    if (batch === null) return null;
    const part = await options.part(batch);
    // The clock may have been set again in the meantime.
    return { ...part, rest: part.rest === null ? null : { ...batch, lastId: part.rest.lastId } };
  };

  /** Returns true if there may be more data. */
  const step = async (): Promise<boolean> => {
    request ??= await prepare();
    if (request === null || batch === null) return false;
    if (request.samples > 0) {
      const outcome = await post(options, request.body, end.signal);
      rejected = outcome.reason;
      switch (outcome.kind) {
        case 'taken':
          counts.sent += request.samples - outcome.refused;
          counts.refused += outcome.refused;
          lastError = outcome.reason ?? lastError;
          break;
        case 'refused':
          counts.refused += request.samples;
          counts.failures += 1;
          lastError = outcome.reason;
          break;
        case 'later':
          counts.failures += 1;
          connected = false;
          lastError = outcome.reason;
          later(outcome.afterMs);
          return false;
        default:
          outcome satisfies never;
      }
      connected = true;
      inRow = 0;
    }
    if (request.rest === null) sentUntilMs = batch.untilMs;
    batch = request.rest;
    request = null;
    return true;
  };

  const later = (asked: number | null): void => {
    if (stopped) return;
    waiting = true;
    retry = setTimeout(
      () => {
        waiting = false;
        // The receiver may have been unavailable for long, and outdated samples must not be repeated for ever.
        giveUpOld();
        poke();
      },
      Math.min(longestWaitMs, Math.max(asked ?? 0, retryDelayMs(inRow, random()))),
    );
    retry.unref();
    inRow += 1;
  };

  const run = async (): Promise<void> => {
    try {
      while (await step());
    } catch (error) {
      counts.failures += 1;
      lastError = (error as Error).message;
      rejected = lastError;
      later(null);
    } finally {
      running = null;
    }
  };

  const poke = (): void => {
    if (!waiting && !stopped) running ??= run();
  };

  return {
    poke,
    status: () => ({
      url: redactCredentials(options.url),
      connected,
      queued: source().scanTimes.filter((time) => time > sentUntilMs).length,
      ...counts,
      lastError,
      rejected,
    }),
    async stop(graceMs) {
      if (stopped) return;
      poke();
      stopped = true;
      clearTimeout(retry);
      const timer = setTimeout(() => end.abort(), graceMs);
      await running;
      clearTimeout(timer);
    },
  };
}

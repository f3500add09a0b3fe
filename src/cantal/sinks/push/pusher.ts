import { readTextFile } from '../../../base/text-file.ts';
import type { SeriesSource } from '../../query/source.ts';
import { retryDelayMs } from '../backoff.ts';
import { type Batch, type Chosen, type FreshSeries, newBatch, nextPart, samplesOf } from './batch.ts';

/** A protocol that sends batches of samples by HTTP POST. */
export interface Protocol {
  readonly headers: Readonly<Record<string, string>>;
  /** Encodes the body of a request. */
  encode(series: readonly FreshSeries[]): Promise<Uint8Array> | Uint8Array;
  /** Whether it can say that a series has ended. */
  readonly ends?: boolean;
  /** Whether a request refused with this status may be repeated. */
  retries(status: number): boolean;
  /** The samples that were refused in an accepted request, and the reason. */
  partly?(body: Uint8Array): { readonly samples: number; readonly reason: string } | null;
}

export interface PusherOptions {
  readonly url: string;
  readonly tokenFile: string | null;
  readonly protocol: Protocol;
  /** Returns the current history. */
  readonly source: () => SeriesSource;
  readonly chosen: Chosen;
  /** Older scans are dropped; null: only those that are no longer in the history. */
  readonly longestLagMs: number | null;
  readonly userAgent: string;
  /** Uniform in [0, 1); default Math.random. */
  readonly random?: () => number;
  /** Default 10 s. */
  readonly timeoutMs?: number;
}

export interface PushStatus {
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

type Outcome =
  | { readonly kind: 'taken'; readonly refused: number; readonly reason: string | null }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'later'; readonly reason: string; readonly afterMs: number | null };

const usualTimeoutMs = 10_000;
/** The longest delay that a receiver may request. */
const longestWaitMs = 300_000;
const mostReplyBytes = 64 * 1024;

/**
 * Sends all samples that the history has received since the last request, one request at a time. Repeats failed
 * requests.
 */
export function startPusher(options: PusherOptions): Pusher {
  const { protocol, random = Math.random } = options;
  const first = options.source();
  let sentUntilMs = first.scanTimes[0] ?? 0;
  let { movedMs } = first;
  /** The batch that is being sent, and its request, which is repeated until it is accepted or refused. */
  let batch: Batch | null = null;
  let request: { readonly body: Uint8Array; readonly samples: number; readonly rest: Batch | null } | null = null;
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
    const now = source();
    if (batch === null) return null;
    const { series, rest } = nextPart(now, batch, options.chosen);
    return { body: await protocol.encode(series), samples: samplesOf(series), rest };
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
      url: options.url,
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

async function post(options: PusherOptions, body: Uint8Array, stopped: AbortSignal): Promise<Outcome> {
  const { url, tokenFile, protocol, userAgent, timeoutMs = usualTimeoutMs } = options;
  let authorization: Readonly<Record<string, string>> = {};
  try {
    if (tokenFile !== null) authorization = { authorization: `Bearer ${firstLine(tokenFile)}` };
    const reply = await fetch(url, {
      method: 'POST',
      headers: { 'user-agent': userAgent, ...protocol.headers, ...authorization },
      body,
      // A redirect could send the token to another host.
      redirect: 'error',
      signal: AbortSignal.any([stopped, AbortSignal.timeout(timeoutMs)]),
    });
    const said = await read(reply);
    if (reply.ok) {
      const partly = protocol.partly?.(said) ?? null;
      return { kind: 'taken', refused: partly?.samples ?? 0, reason: partly?.reason ?? null };
    }
    const reason = [reply.status, printable(said)].filter((word) => word !== '').join(': ');
    if (!protocol.retries(reply.status)) return { kind: 'refused', reason };
    return { kind: 'later', reason, afterMs: retryAfterMs(reply.headers.get('retry-after')) };
  } catch (error) {
    return { kind: 'later', reason: reasonOf(error as Error, timeoutMs), afterMs: null };
  }
}

function firstLine(file: string): string {
  return readTextFile(file).split('\n')[0]?.trim() ?? '';
}

/** Reads only the beginning, which is sufficient. */
async function read(reply: Response): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of (reply.body ?? []) as AsyncIterable<Uint8Array>) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > mostReplyBytes) break;
  }
  return Buffer.concat(chunks);
}

function printable(bytes: Uint8Array): string {
  return Buffer.from(bytes.subarray(0, 300))
    .toString('utf8')
    .replace(/[^\x20-\x7e]+/g, ' ')
    .trim();
}

/** RFC 9110, section 10.2.3: seconds, or a date. */
export function retryAfterMs(header: string | null, nowMs = Date.now()): number | null {
  if (header === null) return null;
  if (/^\d{1,9}$/.test(header)) return Number(header) * 1000;
  const at = Date.parse(header);
  return Number.isNaN(at) ? null : Math.max(0, at - nowMs);
}

function reasonOf(error: Error, timeoutMs: number): string {
  if (error.name === 'TimeoutError') return `the receiver did not answer within ${timeoutMs} ms`;
  const cause = (error.cause ?? error) as NodeJS.ErrnoException;
  return cause.code === undefined ? cause.message : `${cause.code}: ${cause.message}`;
}

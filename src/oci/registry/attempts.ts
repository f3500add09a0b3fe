// Tells temporary failures of a server from refusals, and repeats the requests that met one.

import { type Backoff, backoffMs } from '../../base/backoff.ts';
import { formatDuration } from '../../base/durations.ts';
import { errorText } from '../../base/error-text.ts';
import { retry } from '../../base/retry.ts';
import type { Answer } from '../../http/download/client.ts';
import { reasonOf } from '../../http/download/connections.ts';
import { retryAfterMs as parseRetryAfter } from '../../http/retry-after.ts';

/** The server is overloaded or broken, or a download has ended early. */
class TemporaryFailure extends Error {
  /** The pause that the server asks for. */
  readonly retryAfterMs: number | null;
  constructor(message: string, retryAfterMs: number | null) {
    super(message);
    this.retryAfterMs = retryAfterMs;
  }
}

/** A download has failed after the registry had said which image a tag means. */
export class ResolvedFailure extends Error {
  readonly digest: string;
  constructor(digest: string, cause: unknown) {
    super(errorText(cause), { cause });
    this.digest = digest;
  }
}

const maxAttempts = 5;
const pauses: Backoff = { firstMs: 500, maxMs: 4_000 };
/** Quotas of pulls last for hours. Nobody wants a command to wait for that. */
const maxRetryAfterMs = 60_000;

/** The connection was broken, so another one may work. */
const brokenCodes = ['ECONNRESET', 'EPIPE', 'EAI_AGAIN', 'UND_ERR_SOCKET'];
/** No server answers. Repeating would only delay the message about a typo or a missing network. */
const absentCodes = [
  'ECONNREFUSED',
  'ENOTFOUND',
  'ENETUNREACH',
  'EHOSTUNREACH',
  'ETIMEDOUT',
  'UND_ERR_CONNECT_TIMEOUT',
  'UND_ERR_HEADERS_TIMEOUT',
];

/** The error for an answer that is not a success. `advice` ends its message. */
export function answerError(answer: Answer, message: string, advice = ''): Error {
  const { status, headers } = answer;
  if (status !== 408 && status !== 429 && status < 500) return new Error(message + advice);
  const retryAfterMs = parseRetryAfter(headers.get('retry-after'));
  const isLong = retryAfterMs !== null && retryAfterMs > maxRetryAfterMs;
  return new TemporaryFailure(
    `${message}${isLong ? `; try again in ${formatDuration(retryAfterMs)}` : ''}${advice}`,
    retryAfterMs,
  );
}

/** The content of an answer. A download that ends early throws a temporary failure. */
export async function* bodyOf(answer: Answer): AsyncGenerator<Uint8Array> {
  try {
    yield* answer.body ?? [];
  } catch (error) {
    throw new TemporaryFailure(`the download ended early: ${reasonOf(error)}`, null);
  }
}

/** Runs `work` again after temporary failures, and tells each pause. */
export function withAttempts<T>(work: () => Promise<T>, tell: (text: string) => void): Promise<T> {
  const failureIn = (error: unknown) => causesOf(error).find((each) => each instanceof TemporaryFailure);
  return retry(work, {
    attempts: maxAttempts,
    when(error) {
      const failure = failureIn(error);
      return failure === undefined ? hasCode(error, brokenCodes) : (failure.retryAfterMs ?? 0) <= maxRetryAfterMs;
    },
    pause: (error, failures) => failureIn(error)?.retryAfterMs ?? backoffMs(pauses, failures),
    onRetry: (error, failures, pauseMs) =>
      tell(`${errorText(error)}; attempt ${failures + 1} of ${maxAttempts} in ${formatDuration(pauseMs)}`),
  });
}

/**
 * True if the server could not answer, so that the image with `lastDigest` may stand in. False if it has refused, if its
 * answer was wrong, if TLS has failed, or if it has named another image for the tag.
 */
export function isUnavailable(error: unknown, lastDigest?: string): boolean {
  if (causesOf(error).some((each) => each instanceof ResolvedFailure && each.digest !== lastDigest)) return false;
  return (
    causesOf(error).some((each) => each instanceof TemporaryFailure) || hasCode(error, [...brokenCodes, ...absentCodes])
  );
}

function hasCode(error: unknown, codes: readonly string[]): boolean {
  return causesOf(error).some((each) => codes.includes((each as NodeJS.ErrnoException).code ?? ''));
}

function causesOf(error: unknown): readonly Error[] {
  return error instanceof Error ? [error, ...causesOf(error.cause)] : [];
}

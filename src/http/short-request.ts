// Commands and daemons use node:http for their requests, because undici takes 60 ms longer to load and 15 MiB more.
import { type ClientRequest, request as clearRequest, type IncomingMessage } from 'node:http';
import type { RequestOptions } from 'node:https';
import { allowSlowHandshakes } from '../base/slow-handshakes.ts';

export interface ExchangeLimits {
  /** For connecting, sending and reading together, so that a slow server cannot block the caller. */
  readonly timeoutMs: number;
  readonly maxBytes: number;
}

export interface WholeAnswer {
  readonly status: number;
  readonly statusText: string;
  readonly headers: IncomingMessage['headers'];
  readonly bytes: Buffer;
}

export class AnswerTimeout extends Error {}

/** Sends the request, and reads its whole answer. Errors of the connection keep their `code`. */
export function exchange(
  request: ClientRequest,
  body: string | Buffer | undefined,
  { timeoutMs, maxBytes }: ExchangeLimits,
): Promise<WholeAnswer> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error): void => {
      clearTimeout(timer);
      reject(error);
      request.destroy();
    };
    const timer = setTimeout(() => fail(new AnswerTimeout(`no answer within ${timeoutMs / 1000} s`)), timeoutMs);
    let begun: IncomingMessage | undefined;
    // A server may reset the connection after a complete answer.
    request.on('error', (error) => begun?.complete || fail(error));
    // An unexpected upgrade closes the connection without an error.
    request.on('close', () => begun ?? fail(new Error('the connection was closed')));
    request.on('response', (answer) => {
      begun = answer;
      const chunks: Buffer[] = [];
      let size = 0;
      answer.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > maxBytes) fail(new Error(`the answer is larger than ${maxBytes} bytes`));
        else chunks.push(chunk);
      });
      answer.on('error', ({ code }: NodeJS.ErrnoException) =>
        fail(Object.assign(new Error('the answer broke off'), { code })),
      );
      answer.on('end', () => {
        clearTimeout(timer);
        const { statusCode: status = 0, statusMessage: statusText = '', headers } = answer;
        resolve({ status, statusText, headers, bytes: Buffer.concat(chunks) });
      });
    });
    request.end(body);
  });
}

export interface ShortAnswer extends Omit<WholeAnswer, 'bytes'> {
  readonly text: string;
}

const maxShortBytes = 256 * 1024;

/** One request, by default on a connection of its own. `timeoutMs` limits the whole exchange. Follows no redirects. */
export async function shortRequest(
  url: string,
  { timeoutMs, body, ...options }: RequestOptions & { readonly timeoutMs: number; readonly body?: string },
): Promise<ShortAnswer> {
  const request = url.startsWith('https:') ? (await import('node:https')).request : clearRequest;
  allowSlowHandshakes();
  const { bytes, ...head } = await exchange(request(url, { agent: false, ...options }), body, {
    timeoutMs,
    maxBytes: maxShortBytes,
  });
  return { ...head, text: bytes.toString() };
}

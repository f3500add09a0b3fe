import { STATUS_CODES } from 'node:http';
import type { Response } from '../backends/backend.ts';
import { sendStreamed } from './send-streamed.ts';
import type { Answer } from './written-answer.ts';

/** A client that has not accepted its reply within this time is disconnected. */
export const responseLimitMs = 30_000;

/**
 * Writes an answer; must be called within `cork`. Data that the kernel does not accept at once is sent as the client
 * reads, for at most `limitMs`. `onAborted` registers a listener for the client's disconnection. Resolves when nothing
 * is waiting any more.
 */
export function respond(
  res: Response,
  method: string,
  { status, headers, body, close = false }: Answer,
  onAborted: (listener: () => void) => void,
  limitMs = responseLimitMs,
): Promise<void> {
  res.writeStatus(`${status} ${STATUS_CODES[status] ?? 'Unknown'}`);
  for (const [name, value] of headers) res.writeHeader(name, isAscii(value) ? value : Buffer.from(value));
  if (method === 'HEAD') {
    res.endWithoutBody(lengthOf(body), close);
    return Promise.resolve();
  }
  if (status === 304 || status === 204) {
    // An undefined length would be sent as 2^63.
    if (close) res.endWithoutBody(0, true);
    else res.endWithoutBody();
    return Promise.resolve();
  }
  if (typeof body === 'object' && 'read' in body) return sendStreamed(res, body, onAborted, limitMs);
  const bytes = typeof body === 'string' ? Buffer.from(body) : body;
  if (bytes.length <= smallBytes || close) {
    res.end(bytes, close);
    return Promise.resolve();
  }

  const start = res.getWriteOffset();
  const [, done] = res.tryEnd(bytes, bytes.length);
  if (done) return Promise.resolve();
  return new Promise((resolve) => {
    const timer = setTimeout(() => res.close(), limitMs);
    const stop = () => {
      clearTimeout(timer);
      resolve();
    };
    onAborted(stop);
    res.onWritable((offset) => {
      const [ok, ended] = res.tryEnd(bytes.subarray(offset - start), bytes.length);
      if (ended) stop();
      return ok;
    });
  });
}

/** The part of an answer that fits into the kernel's buffer even if the client does not read. */
export const smallBytes = 16 * 1024;

function isAscii(text: string): boolean {
  return /^[\0-\x7f]*$/.test(text);
}

function lengthOf(body: Answer['body']): number {
  return typeof body === 'string' ? Buffer.byteLength(body) : body.length;
}

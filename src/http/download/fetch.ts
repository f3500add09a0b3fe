import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { EnvHttpProxyAgent, fetch } from 'undici';
import { errorText } from '../../base/error-text.ts';
import { allowSlowHandshakes } from '../../base/slow-handshakes.ts';
import { proxyOptions } from '../proxy/options.ts';
import { asStored, readingAhead, storedHeaders } from './read-ahead.ts';

/** Downloads through the proxies of the environment, if any. The caller must close it. */
export interface Fetcher {
  /** Returns the whole response body, or null for status 404. Throws on other errors, and for more than `maxBytes`. */
  bytes(url: string, maxBytes?: number): Promise<Buffer | null>;
  toFile(url: string, file: string): Promise<void>;
  close(): Promise<void>;
}

/** Transient failures, such as a busy mirror or a broken connection, are retried. */
const attempts = 3;

export interface FetcherOptions {
  /** An attempt fails if the server sends nothing for this long. The default of five minutes suits slow mirrors. */
  readonly idleMs?: number;
  readonly onRetry?: (reason: string) => void;
}

export function openFetcher(
  environment: ReadonlyMap<string, string>,
  { idleMs, onRetry }: FetcherOptions = {},
): Fetcher {
  const dispatcher = proxyAgent(environment, idleMs);
  const again = async <T>(url: string, work: () => Promise<T>): Promise<T> => {
    for (let left = attempts - 1; ; left -= 1) {
      try {
        return await work();
      } catch (error) {
        if (left === 0 || error instanceof StatusError || error instanceof RangeError) {
          throw new Error(`Error downloading ${url}: ${reasonOf(error)}`);
        }
        onRetry?.(reasonOf(error));
      }
    }
  };
  const ask = async (url: string): Promise<Awaited<ReturnType<typeof fetch>>> => {
    const answer = await fetch(url, { dispatcher: asStored(readingAhead(dispatcher)), headers: storedHeaders });
    if (!answer.ok && answer.status < 500) {
      await answer.body?.cancel();
      throw new StatusError(answer.status, answer.statusText);
    }
    if (!answer.ok) throw new Error(`status ${answer.status} ${answer.statusText}`);
    return answer;
  };
  return {
    bytes: (url, maxBytes = Number.POSITIVE_INFINITY) =>
      again(url, async () => {
        try {
          return await readAtMost((await ask(url)).body, maxBytes);
        } catch (error) {
          if (error instanceof StatusError && error.status === 404) return null;
          throw error;
        }
      }),
    toFile: (url, file) =>
      again(url, async () => {
        const { body } = await ask(url);
        if (body === null) throw new Error('the answer has no content');
        await pipeline(Readable.fromWeb(body), createWriteStream(file));
      }),
    close: () => dispatcher.close(),
  };
}

async function readAtMost(body: AsyncIterable<Uint8Array> | null, maxBytes: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  for await (const chunk of body ?? []) {
    size += chunk.length;
    if (size > maxBytes) throw new RangeError(`it has more than ${maxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

class StatusError extends Error {
  readonly status: number;
  constructor(status: number, text: string) {
    super(`status ${status} ${text}`);
    this.status = status;
  }
}

/** The underlying cause of a "fetch failed" error. */
export function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  if (!(cause instanceof Error)) return message;
  return plainReasons.get((cause as NodeJS.ErrnoException).code) ?? (errorText(cause) || message);
}

const plainReasons: ReadonlyMap<string | undefined, string> = new Map([
  [
    'ERR_SSL_WRONG_VERSION_NUMBER',
    'the server does not speak TLS; if that is intended, begin its address with http://',
  ],
  ['UND_ERR_HEADERS_TIMEOUT', 'the server does not answer'],
  ['UND_ERR_BODY_TIMEOUT', 'the server has stopped sending'],
  ['UND_ERR_RES_CONTENT_LENGTH_MISMATCH', 'the connection ended before the file was complete'],
]);

/** Whether `proxyAgent` may use a proxy. undici itself reads the variables in capitals. */
export function hasProxy(environment: ReadonlyMap<string, string>): boolean {
  const names = ['all_proxy', 'http_proxy', 'https_proxy', 'HTTP_PROXY', 'HTTPS_PROXY'];
  return names.some((name) => environment.get(name) || process.env[name]);
}

/** Uses the proxies of the build's environment, or else those of this process. */
export function proxyAgent(environment: ReadonlyMap<string, string>, idleMs?: number): EnvHttpProxyAgent {
  const value = (name: string): string | undefined => environment.get(name) ?? process.env[name];
  const all = value('all_proxy');
  const httpProxy = value('http_proxy') ?? all;
  const httpsProxy = value('https_proxy') ?? all;
  const noProxy = value('no_proxy');
  allowSlowHandshakes();
  return new EnvHttpProxyAgent({
    ...proxyOptions,
    ...(idleMs !== undefined && { headersTimeout: idleMs, bodyTimeout: idleMs }),
    ...(httpProxy ? { httpProxy } : {}),
    ...(httpsProxy ? { httpsProxy } : {}),
    ...(noProxy ? { noProxy } : {}),
  });
}

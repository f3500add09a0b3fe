import { createWriteStream } from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { type Dispatcher, fetch, type RequestInit, type Response } from 'undici';
import { retry } from '../../base/retry.ts';
import { shortRequest } from '../short-request.ts';
import { asStored, storedHeaders } from './as-stored.ts';
import { hasProxy, proxyAgent, reasonOf } from './connections.ts';

/** The part of a Response that callers need. */
export interface Answer extends Pick<Response, 'ok' | 'status' | 'statusText'> {
  readonly headers: Pick<Response['headers'], 'get'>;
  readonly body: (AsyncIterable<Uint8Array> & { cancel(): Promise<void> }) | null;
}

/** Sends requests through the proxies of the environment. The caller must close it. */
export interface HttpClient {
  /** Follows redirects. Errors include the URL and the cause. The caller must check the status. */
  get(url: string, headers?: Readonly<Record<string, string>>): Promise<Response>;
  /** Like `get`, for a short answer in text. It may send the request twice. */
  ask(method: 'GET' | 'HEAD', url: string, headers: Readonly<Record<string, string>>): Promise<Answer>;
  /** Follows no redirect, which could send a credential in the form to another host. */
  post(url: string, form: URLSearchParams): Promise<Response>;
  /** Begins to download a file exactly as it is stored. Throws the bare cause, also for a status other than 2xx. */
  open(url: string): Promise<Response>;
  /** Returns a whole file, or null for status 404. Throws on other errors, and for more than `maxBytes`. */
  bytes(url: string, maxBytes?: number): Promise<Buffer | null>;
  toFile(url: string, file: string): Promise<void>;
  close(): Promise<void>;
}

/** `bytes` and `toFile` retry transient failures, such as a busy mirror or a broken connection. */
const attempts = 3;

export interface HttpClientOptions {
  /** An attempt fails if the server sends nothing for this long. The default of five minutes suits slow mirrors. */
  readonly idleMs?: number;
  readonly onRetry?: (reason: string) => void;
}

/** `environment` overrides the environment of this process. */
export function httpClient(
  environment: ReadonlyMap<string, string>,
  { idleMs, onRetry }: HttpClientOptions = {},
): HttpClient {
  let dispatcher: Dispatcher | undefined;
  const connections = (): Dispatcher => {
    dispatcher ??= proxyAgent(environment, idleMs);
    return dispatcher;
  };
  const send = async (url: string, init: RequestInit): Promise<Response> => {
    try {
      return await fetch(url, { ...init, dispatcher: connections() });
    } catch (error) {
      throw new Error(`Error downloading ${url}: ${reasonOf(error)}`, { cause: error });
    }
  };
  const again = <T>(url: string, work: () => Promise<T>): Promise<T> =>
    retry(work, {
      attempts,
      pause: 0,
      when: (error) => !((error instanceof StatusError && error.status < 500) || error instanceof RangeError),
      onRetry: (error) => onRetry?.(reasonOf(error)),
    }).catch((error: unknown) => {
      throw new Error(`Error downloading ${url}: ${reasonOf(error)}`);
    });
  const open = async (url: string): Promise<Response> => {
    const answer = await fetch(url, { dispatcher: asStored(connections()), headers: storedHeaders });
    if (answer.ok) return answer;
    await answer.body?.cancel();
    throw new StatusError(answer.status, answer.statusText);
  };
  return {
    get: (url, headers = {}) => send(url, { headers: { ...headers } }),
    ask: async (method, url, headers) =>
      (hasProxy(environment) ? null : await askDirectly(method, url, headers)) ??
      send(url, { method, headers: { ...headers } }),
    post: (url, form) => send(url, { method: 'POST', body: form, redirect: 'manual' }),
    open,
    bytes: (url, maxBytes = Number.POSITIVE_INFINITY) =>
      again(url, async () => {
        try {
          return await readAtMost((await open(url)).body, maxBytes);
        } catch (error) {
          if (error instanceof StatusError && error.status === 404) return null;
          throw error;
        }
      }),
    toFile: (url, file) =>
      again(url, async () => {
        const { body } = await open(url);
        if (body === null) throw new Error('the answer has no content');
        await pipeline(Readable.fromWeb(body), createWriteStream(file));
      }),
    close: async () => dispatcher?.close(),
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

/** A server that is slower gets the request again, without this limit. */
const directMs = 3_000;

/**
 * Loading undici and compiling its parser take longer than a build that finds all its layers. Null: undici must follow a
 * redirect or describe the failure.
 */
async function askDirectly(
  method: string,
  url: string,
  given: Readonly<Record<string, string>>,
): Promise<Answer | null> {
  // The global agent keeps the connection for the next request.
  const options = { method, headers: { 'user-agent': 'stellwerk', ...given }, agent: undefined, timeoutMs: directMs };
  const answer = await shortRequest(url, options).catch(() => null);
  if (answer === null || (answer.status >= 300 && answer.status < 400) || answer.headers['content-encoding'])
    return null;
  const { status, statusText, headers, text } = answer;
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.from(text);
  }
  return {
    ...{ status, statusText, ok: status >= 200 && status < 300 },
    headers: { get: (name) => headers[name.toLowerCase()]?.toString() ?? null },
    body: Object.assign(content(), { async cancel() {} }),
  };
}

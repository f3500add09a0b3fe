import { type Dispatcher, fetch, type RequestInit, type Response } from 'undici';
import { shortRequest } from '../short-request.ts';
import { hasProxy, proxyAgent, reasonOf } from './fetch.ts';
import { readingAhead } from './read-ahead.ts';

/** The part of a Response that callers need. */
export interface Answer extends Pick<Response, 'ok' | 'status' | 'statusText'> {
  readonly headers: Pick<Response['headers'], 'get'>;
  readonly body: (AsyncIterable<Uint8Array> & { cancel(): Promise<void> }) | null;
}

/** Sends requests through the proxies of the environment. */
export interface HttpClient {
  /** Follows redirects. Errors include the URL and the cause. The caller must check the status. */
  get(url: string, headers?: Readonly<Record<string, string>>): Promise<Response>;
  /** Like `get`, for a short answer in text. It may send the request twice. */
  ask(method: 'GET' | 'HEAD', url: string, headers: Readonly<Record<string, string>>): Promise<Answer>;
  /** Follows no redirect, which could send a credential in the form to another host. */
  post(url: string, form: URLSearchParams): Promise<Response>;
  close(): Promise<void>;
}

/** `environment` overrides the environment of this process. */
export function httpClient(environment: ReadonlyMap<string, string>): HttpClient {
  let dispatcher: Dispatcher | undefined;
  const send = async (url: string, init: RequestInit): Promise<Response> => {
    dispatcher ??= proxyAgent(environment);
    try {
      return await fetch(url, { ...init, dispatcher: readingAhead(dispatcher) });
    } catch (error) {
      throw new Error(`Error downloading ${url}: ${reasonOf(error)}`, { cause: error });
    }
  };
  return {
    get: (url, headers = {}) => send(url, { headers: { ...headers } }),
    ask: async (method, url, headers) =>
      (hasProxy(environment) ? null : await askDirectly(method, url, headers)) ??
      send(url, { method, headers: { ...headers } }),
    post: (url, form) => send(url, { method: 'POST', body: form, redirect: 'manual' }),
    close: async () => dispatcher?.close(),
  };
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

import { fetch, type RequestInit, type Response } from 'undici';
import { proxyAgent, reasonOf } from './fetch.ts';
import { readingAhead } from './read-ahead.ts';

/** Sends requests through the proxies of the environment. */
export interface HttpClient {
  /** Follows redirects. Errors include the URL and the cause. The caller must check the status. */
  get(url: string, headers?: Readonly<Record<string, string>>): Promise<Response>;
  close(): Promise<void>;
}

/** `environment` overrides the environment of this process. */
export function httpClient(environment: ReadonlyMap<string, string>): HttpClient {
  const dispatcher = proxyAgent(environment);
  const reader = readingAhead(dispatcher);
  return {
    async get(url, headers = {}) {
      const init: RequestInit = { dispatcher: reader, headers: { ...headers } };
      try {
        return await fetch(url, init);
      } catch (error) {
        throw new Error(`Error downloading ${url}: ${reasonOf(error)}`, { cause: error });
      }
    },
    close: () => dispatcher.close(),
  };
}

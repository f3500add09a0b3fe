import { type IncomingHttpHeaders, request as plainRequest } from 'node:http';
import { type RequestOptions, request as tlsRequest } from 'node:https';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface AskOptions extends RequestOptions {
  readonly body?: string;
}

/** Requests the URL from the server at `ip`, without a lookup of its name. */
export function ask(ip: string, url: string, { body, headers, ...options }: AskOptions = {}): Promise<Answer> {
  const { protocol, host, port, pathname, search } = new URL(url);
  const target = { host: ip, port, path: pathname + search, headers: { host, ...headers } };
  return new Promise((resolve, reject) => {
    const request = (protocol === 'https:' ? tlsRequest : plainRequest)({
      agent: false,
      timeout: 30_000,
      ...target,
      ...options,
    });
    request.on('error', reject).on('timeout', () => request.destroy(new Error('timeout')));
    request.on('response', (response) => {
      const chunks: Buffer[] = [];
      response.on('error', reject).on('data', (chunk: Buffer) => chunks.push(chunk));
      response.on('end', () =>
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          body: Buffer.concat(chunks).toString(),
        }),
      );
    });
    request.end(body);
  });
}

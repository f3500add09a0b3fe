import { get } from 'node:http';
import { connect } from 'node:net';

export interface Probe {
  readonly address: string;
  readonly port: number;
  /** As in the release. */
  readonly check: string;
  /** For the Host header, because many frameworks refuse other names. */
  readonly domain: string;
}

/** Checks an instance once. Resolves with the problem, or with null. */
export function probe({ address: host, port, check, domain }: Probe, timeoutMs = 5_000): Promise<string | null> {
  if (check === 'none') return Promise.resolve(null);
  return new Promise((resolve) => {
    const isHttp = check.startsWith('/');
    const fail = (text: string): void => resolve(`${isHttp ? `GET ${check}` : `port ${port}`} ${text}`);
    const headers = { host: domain, 'user-agent': 'stellwerk-check' };
    const connection = isHttp
      ? get({ host, port, path: check, headers, agent: false }, (answer) => {
          // Closing before the end of the body would make the program log an error.
          answer.on('error', () => {}).resume();
          if ((answer.statusCode ?? 500) < 500) resolve(null);
          else fail(`answers ${answer.statusCode}`);
        })
      : connect(port, host, () => {
          resolve(null);
          connection.destroy();
        });
    const timer = setTimeout(() => {
      fail(`does not answer within ${timeoutMs / 1000} s`);
      connection.destroy();
    }, timeoutMs).unref();
    connection.on('error', (error: NodeJS.ErrnoException) => fail(`fails with ${error.code ?? error.message}`));
    connection.on('close', () => clearTimeout(timer));
  });
}

// Decides who may use the local port of `stellwerk ui`. Whoever passes acts with the rights of the user.
import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

export interface Secrets {
  /** `127.0.0.1:PORT` */
  readonly authority: string;
  /** For the addresses that log in. */
  readonly keys: readonly string[];
  /** The value of the cookie. */
  readonly session: string;
}

export interface Asked {
  readonly method?: string | undefined;
  readonly url?: string | undefined;
  readonly headers: IncomingHttpHeaders;
}

export type Verdict =
  | { readonly kind: 'pass' }
  | { readonly kind: 'enter'; readonly key: string }
  | { readonly kind: 'refuse'; readonly reason: string };

export const entryPath = '/?key=';

/** Browsers do not separate cookies by port, so the name contains it. */
export function cookieName(authority: string): string {
  return `stellwerk-ui-${authority.split(':').at(-1)}`;
}

export function judge({ method, url = '', headers }: Asked, { authority, keys, session }: Secrets): Verdict {
  const refuse = (reason: string): Verdict => ({ kind: 'refuse', reason });
  // After DNS rebinding, a foreign page reaches this port under its own name.
  if (headers.host !== authority) return refuse(`This port answers only as ${authority}.`);
  const key = url.startsWith(entryPath) ? keys.find((each) => isSame(each, url.slice(entryPath.length))) : undefined;
  if (key !== undefined) return { kind: 'enter', key };
  // Pages on other ports of this machine count as the same site, and so their requests have the cookie.
  const { origin, 'sec-fetch-site': site = 'none' } = headers;
  const mayChange = (method !== 'GET' && method !== 'HEAD') || headers.upgrade !== undefined;
  const isOwnOrigin = origin === undefined ? !mayChange : origin === `http://${authority}`;
  if (!isOwnOrigin || (site !== 'none' && site !== 'same-origin')) return refuse('Other pages may not use this port.');
  const cookies = headers.cookie?.split(/;\s*/) ?? [];
  return cookies.some((cookie) => isSame(cookie, `${cookieName(authority)}=${session}`))
    ? { kind: 'pass' }
    : refuse('Open the address that "stellwerk ui" has printed.');
}

function isSame(one: string, other: string): boolean {
  const [a, b] = [Buffer.from(one), Buffer.from(other)];
  return a.length === b.length && timingSafeEqual(a, b);
}

/**
 * Finds the user of a connection between two ports of 127.0.0.1 in the text of /proc/net/tcp or tcp6 (proc_net(5)).
 * Null: it is not listed. -1: its program has closed it, and the table then shows root for any user.
 */
export function userOfConnection(table: string, from: number, to: number): number | null {
  const end = (port: number): string => `0100007F:${port.toString(16).toUpperCase().padStart(4, '0')}`;
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  const row = rows.find(([, local, remote]) => local?.endsWith(end(from)) && remote?.endsWith(end(to)));
  if (row === undefined) return null;
  const [uid, , inode] = row.slice(7);
  return inode === '0' ? -1 : Number(uid);
}

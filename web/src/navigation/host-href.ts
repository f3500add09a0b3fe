import { isLoggedIn } from '../session/session.ts';
import { prefixOf, splitPath } from './shown-host.ts';

export interface NamedHost {
  readonly hostname: string;
  readonly addr: string;
}

/** What precedes the path of another host's pages. Without a login, the browser must ask that host itself. */
export function hostPrefix({ hostname, addr }: NamedHost): string {
  return isLoggedIn() ? prefixOf(encodeURIComponent(hostname)) : `http://${addr}`;
}

export function hostHref(host: NamedHost, href = '/local/status'): string {
  return hostPrefix(host) + href;
}

/** The current page on another host. */
export function sameOn(host: NamedHost): string {
  return hostHref(host, splitPath(location.pathname).path + location.search);
}

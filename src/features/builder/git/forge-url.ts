// The URL of a repository at a forge.
import { hostOf, joinAddr } from '../../../base/address.ts';

export interface ForgeUrl {
  readonly scheme: 'https' | 'ssh';
  /** Only for ssh. */
  readonly user: string | null;
  readonly host: string;
  readonly port: number;
  readonly path: string;
}

const usualPorts = { https: 443, ssh: 22 } as const;
const authority = String.raw`(?:(?<user>\w[\w.-]*)@)?(?<host>\w[\w.-]*|\[[\da-fA-F:.]+\])`;
const path = String.raw`[\w~/][\w.~%+@/-]{0,299}`;
const withScheme = new RegExp(String.raw`^(?<scheme>https|ssh)://${authority}(?::(?<port>\d{1,5}))?(?<path>/${path})$`);
const likeScp = new RegExp(`^${authority}:(?!//)(?<path>${path})$`);

export const forgeUrlForms =
  'expected git@HOST:PATH, ssh://git@HOST:PORT/PATH, or https://HOST/PATH without a password';

/** Null: it has none of `forgeUrlForms`. Other transports do not prove who the forge is. */
export function parseForgeUrl(url: string): ForgeUrl | null {
  const found = (withScheme.exec(url) ?? likeScp.exec(url))?.groups;
  const host = hostOf(found?.host ?? '');
  if (found?.path === undefined || host === null) return null;
  const scheme = found.scheme === 'https' ? 'https' : 'ssh';
  const port = Number(found.port ?? usualPorts[scheme]);
  if (port < 1 || port > 65_535 || (scheme === 'https' && found.user !== undefined)) return null;
  return { scheme, user: found.user ?? null, host, port, path: found.path };
}

export function forgeUrlText({ scheme, user, host, port, path }: ForgeUrl): string {
  const [login, address] = [user === null ? '' : `${user}@`, joinAddr(host, port)];
  const server = port === usualPorts[scheme] ? address.replace(/:\d+$/, '') : address;
  // Only this form has a path that is relative to the home folder.
  if (scheme === 'ssh' && server !== address && !path.startsWith('/')) return `${login}${server}:${path}`;
  return `${scheme}://${login}${server}/${path.replace(/^\//, '')}`;
}

/** As known_hosts has it. */
export function knownHostName({ host, port }: Pick<ForgeUrl, 'host' | 'port'>): string {
  return port === usualPorts.ssh ? host : `[${host}]:${port}`;
}

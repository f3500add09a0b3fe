// The secret part of a drain. No error quotes a URL or a header, because they may be credentials.
import { type CredentialsKind, openCredentials, sealCredentials } from '../../apps/model/credentials.ts';
import { isObject, parseJson } from '../../base/json.ts';
import type { DrainProtocol } from './api.ts';

const drainCredentials: CredentialsKind = { namespace: 'stellwerk.log-drain', what: 'its URL' };

export interface Target {
  readonly url: string;
  /** Each is `NAME: VALUE`. */
  readonly headers: readonly string[];
  /** The certificates that verify a syslog server. Null: the usual authorities. */
  readonly roots: string | null;
}

/** Sealed, it must fit into a shared record. */
const maxBytes = 14 * 1024;
const reservedHeader =
  /^(?:content-(?:type|encoding|length)|transfer-encoding|host|connection|keep-alive|upgrade|expect)$/;

/** Throws an Error that says what is wrong. */
export function checkedProtocol(target: Target): DrainProtocol {
  const { url: text, headers, roots } = target;
  if (!/^(https?|syslog\+tls):\/\/[^\s/?][^\s#]*$/.test(text) || !URL.canParse(text)) {
    throw new Error(
      'expected https://HOST/PATH for OTLP, with special characters in a password as %XX, or syslog+tls://HOST:PORT',
    );
  }
  if (Buffer.byteLength(JSON.stringify(target)) > maxBytes)
    throw new Error(`the URL, the headers and the certificates have more than ${maxBytes} bytes`);
  const { protocol, username, password, pathname, search } = new URL(text);
  if (protocol === 'syslog+tls:') {
    if (username + password + pathname.slice(1) + search !== '' || headers.length > 0)
      throw new Error('syslog has no user, path or headers; expected syslog+tls://HOST:PORT');
    return 'syslog';
  }
  if (roots !== null)
    throw new Error('--ca-file is for syslog; for HTTPS, add the certificate to the CA store of each host');
  if ('authorization' in headersOf(target) && username + password !== '')
    throw new Error('the user in the URL sets the header Authorization too; remove one');
  return 'otlp';
}

/** By lower-case name. Throws as `checkedProtocol` does. */
export function headersOf({ headers }: Target): Readonly<Record<string, string>> {
  return Object.fromEntries(
    headers.map((line, index) => {
      const [, given, value] = /^([\w!#$%&'*+.^`|~-]+):([\t -~]*)$/.exec(line) ?? [];
      if (given === undefined || !value?.trim())
        throw new Error(`header ${index + 1}: expected "NAME: VALUE" in ASCII characters`);
      const name = given.toLowerCase();
      if (reservedHeader.test(name)) throw new Error(`the agent sets the header ${given} itself; remove it`);
      return [name, value.trim()];
    }),
  );
}

export function sealTarget(target: Target, publicKey: string): string {
  return sealCredentials(drainCredentials, JSON.stringify(target), publicKey);
}

/** Throws an Error that says why the drain cannot be used. */
export function openTarget(sealed: string, keyFile: string): Target {
  const value = parseJson(openCredentials(drainCredentials, sealed, keyFile));
  const { url, headers, roots } = isObject(value) ? value : {};
  if (typeof url !== 'string') throw new Error('the sealed value has no URL');
  const target = {
    url,
    headers: Array.isArray(headers) ? headers.map(String) : [],
    roots: typeof roots === 'string' ? roots : null,
  };
  checkedProtocol(target);
  return target;
}

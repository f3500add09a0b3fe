// Asks a router, through whatever stands before it, how it sees the request.
import { isIP } from 'node:net';
import { scopeOf } from '../../../apps/model/address-scope.ts';
import { routerHeader } from '../../../apps/router/readiness.ts';
import { joinAddr } from '../../../base/address.ts';
import { isObject, tryParseJson } from '../../../base/json.ts';
import { type ShortAnswer, shortRequest } from '../../../http/short-request.ts';
import type { Visit } from './proxy-findings.ts';

export interface Destination {
  readonly domain: string;
  /** The domain, or a name that its wildcard covers. */
  readonly name: string;
  readonly addresses: readonly string[];
  /** The hash of this cluster's sites, if this host knows it. */
  readonly version: string | undefined;
  readonly ports?: { readonly http: number; readonly https: number };
}

const visitorPath = '/.well-known/stellwerk/visitor';
const timeoutMs = 2_000;

/** Prefers https. Null: no router of this cluster answers. */
export async function visit(destination: Destination): Promise<Visit | null> {
  const { name, addresses, ports = { http: 80, https: 443 } } = destination;
  const request = {
    path: visitorPath,
    headers: { host: name },
    servername: name,
    rejectUnauthorized: false,
    timeoutMs,
  };
  // Deployers choose the domains, so some addresses are not asked.
  const allowed = addresses.filter((ip) => scopeOf(ip) !== 'forbidden');
  const ofEachFamily = [4, 6].flatMap((family) => allowed.find((ip) => isIP(ip) === family) ?? []);
  const attempts = (['https', 'http'] as const).flatMap((scheme) =>
    ofEachFamily.map((address) =>
      shortRequest(`${scheme}://${joinAddr(address, ports[scheme])}`, request)
        .then((answer) => visitOf(answer, destination, address, scheme === 'https'))
        .catch(() => null),
    ),
  );
  return (await Promise.all(attempts)).find((each) => each !== null) ?? null;
}

function visitOf(
  answer: ShortAnswer,
  { domain, version }: Destination,
  address: string,
  isHttps: boolean,
): Visit | null {
  const hash = answer.headers[routerHeader];
  if (answer.status !== 200 || hash === undefined || hash !== (version ?? hash)) return null;
  const body = tryParseJson(answer.text);
  const { client, claimed, trusted, scheme, redirects } = isObject(body) ? body : {};
  // The address becomes part of a command in the advice.
  if (typeof client !== 'string' || isIP(client) === 0 || client.includes('%')) return null;
  return {
    ...{ domain, address, isHttps, client },
    isViaCloudflare: answer.headers['cf-ray'] !== undefined,
    claimed: typeof claimed === 'string' && claimed !== '' ? claimed : null,
    isSenderTrusted: trusted === 1,
    seemsHttps: scheme === 'https',
    redirects: redirects === 1,
  };
}

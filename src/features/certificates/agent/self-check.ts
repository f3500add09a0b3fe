// Authorities limit failed validations, so the cluster first tries the challenge itself, by the rules of Let's Encrypt.

import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import { isIP, isIPv6 } from 'node:net';
import { scopeOf } from '../../../apps/model/address-scope.ts';
import { joinAddr } from '../../../base/address.ts';
import { shortened } from '../../../base/shortened.ts';
import { version } from '../../../base/version.ts';
import { AnswerTimeout, shortRequest } from '../../../http/short-request.ts';
import { mayFollow, redirectProblem } from '../check-rules.ts';

export interface SelfCheck {
  /** The ports that the authority uses. */
  readonly port: number;
  readonly httpsPort?: number | undefined;
  readonly thumbprint: string;
  /** The addresses of the cluster's hosts. */
  readonly hosts: readonly string[];
  readonly resolve?: ((domain: string) => Promise<readonly string[]>) | undefined;
}

export interface Doubt {
  /** `wrong`: the authority would most likely see the same. `unclear`: it may well get another answer. */
  readonly kind: 'unclear' | 'wrong';
  readonly text: string;
}

interface Outcome {
  /** `silent`: no connection, after which an authority turns from IPv6 to IPv4. */
  readonly kind: 'ours' | 'silent' | Doubt['kind'];
  /** What each request has received. */
  readonly steps: readonly string[];
}

interface Probe extends SelfCheck {
  readonly token: string;
}

const maxAddresses = 16;
const maxRedirects = 10;
/** Of the answer, including white space at its end. */
const maxBytes = 127;
const timeoutMs = 5_000;
/** For a chain of slow redirects. */
const longestMs = 20_000;

/** Null if the domain leads to this cluster. Some addresses may be silent: this host may lack a route to them. */
export async function whyNotOurs(domain: string, check: SelfCheck): Promise<Doubt | null> {
  const ours = `the hosts of this cluster are ${check.hosts.join(', ')}`;
  const addresses = await addressesOf(domain, check);
  if (addresses.length === 0) return { kind: 'wrong', text: `DNS has no address for ${domain}; ${ours}` };
  const probe = { ...check, token: randomBytes(32).toString('base64url') };
  const url = new URL(`http://${domain}/.well-known/acme-challenge/${probe.token}`);
  const endMs = performance.now() + longestMs;
  const all = await Promise.all(
    addresses.map(async (address) => ({ address, ...(await visit(url, address, [], endMs, probe)) })),
  );
  const answered = all.filter(({ kind }) => kind !== 'silent');
  const preferred = answered.filter(({ address }) => isIPv6(address));
  const relevant = [preferred, answered, all].find(({ length }) => length > 0) ?? [];
  const worst = relevant.find(({ kind }) => kind === 'wrong') ?? relevant.find(({ kind }) => kind !== 'ours');
  if (worst === undefined) return null;
  // The token would make the text, and with it the shared record, change at each check.
  const told = worst.steps.join(', then ').replaceAll(probe.token, 'TOKEN');
  const where = relevant.filter(({ kind }) => kind === worst.kind).map(({ address }) => address);
  const kind = worst.kind === 'wrong' ? 'wrong' : 'unclear';
  return { kind, text: `${domain} resolves to ${where.join(', ')}, where ${told}; ${ours}` };
}

async function visit(
  url: URL,
  address: string,
  before: readonly string[],
  endMs: number,
  probe: Probe,
): Promise<Outcome> {
  const ports = { 'http:': probe.port, 'https:': probe.httpsPort ?? 443 };
  const port = Number(url.port) || ports[url.protocol === 'https:' ? 'https:' : 'http:'];
  const scope = scopeOf(address);
  if (scope === 'forbidden') return { kind: 'unclear', steps: ['this host sends no request'] };
  // A private address may be the inner view of a name that has another one in the internet.
  const mistaken = scope === 'private' ? 'unclear' : 'wrong';
  const answer = await shortRequest(`${url.protocol}//${joinAddr(address, port)}`, {
    path: url.pathname + url.search,
    headers: { host: url.host, 'user-agent': `Mozilla/5.0 (compatible; stellwerk/${version})`, accept: '*/*' },
    servername: isIP(hostOf(url)) === 0 ? url.hostname : '',
    // The domain may not have a valid certificate yet.
    rejectUnauthorized: false,
    timeoutMs: Math.min(timeoutMs, endMs - performance.now()),
  }).catch((error: NodeJS.ErrnoException) => error);
  if (answer instanceof Error) {
    if (answer.syscall === 'connect' || answer instanceof AnswerTimeout)
      return { kind: 'silent', steps: [`nothing answers on port ${port}`] };
    return { kind: 'unclear', steps: [`the request to port ${port} fails (${answer.code ?? answer.message})`] };
  }

  const { status, headers, text } = answer;
  const isOurs = text.trimEnd() === `${probe.token}.${probe.thumbprint}` && Buffer.byteLength(text) <= maxBytes;
  if (status === 200 && isOurs) return { kind: 'ours', steps: [] };
  const { location = '' } = headers;
  if (status < 300 || status > 399 || location === '' || !URL.canParse(location, url.href)) {
    // A CDN's test for robots has various statuses, also 200.
    const kind = status === 404 || status === 410 ? mistaken : 'unclear';
    return { kind, steps: [`another server answers with status ${status}`] };
  }

  const target = new URL(location, url);
  const step = `status ${status} redirects to ${shortened(`${target.protocol}//${target.host}${target.pathname}`, 120)}`;
  const visited = [...before, url.href];
  const problem =
    redirectProblem(status, target, Object.values(ports)) ??
    (visited.includes(target.href) ? 'a loop' : visited.length > maxRedirects ? 'too many redirects' : null);
  if (problem !== null) return { kind: mistaken, steps: [`${step} (${problem})`] };
  const found = await addressesOf(hostOf(target), probe);
  const allowed = found.filter((each) => mayFollow(target, each, { ...probe, sender: address }));
  let next: Outcome = { kind: 'unclear', steps: ['this host finds no address that it may ask'] };
  for (const each of [allowed.find((one) => isIPv6(one)), allowed.find((one) => !isIPv6(one))]) {
    if (each === undefined) continue;
    next = await visit(target, each, visited, endMs, probe);
    if (next.kind !== 'silent') break;
  }
  return { kind: next.kind, steps: [step, ...next.steps] };
}

function hostOf({ hostname }: URL): string {
  return hostname.replace(/^\[|\]$/g, '');
}

async function addressesOf(name: string, { resolve = lookUp }: SelfCheck): Promise<readonly string[]> {
  return isIP(name) !== 0 ? [name] : (await resolve(name).catch(() => [])).toSorted().slice(0, maxAddresses);
}

async function lookUp(domain: string): Promise<readonly string[]> {
  return [...new Set((await lookup(domain, { all: true })).map(({ address }) => address))];
}

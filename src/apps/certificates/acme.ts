// A client for RFC 8555, limited to one name per order and the challenge http-01.

import { sign } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { backoffMs } from '../../base/backoff.ts';
import { version } from '../../base/version.ts';
import { type ShortAnswer, shortRequest } from '../../http/short-request.ts';
import type { Account } from './account.ts';
import { signingRequest } from './signing-request.ts';

export interface AcmeOptions {
  /** Of the directory. */
  readonly url: string;
  /** The roots of the authority's own TLS in PEM, instead of the usual ones. */
  readonly roots: string | undefined;
  readonly account: Account;
  /** False ends the work before the next request. */
  readonly mayContinue: () => boolean;
}

export interface AcmeClient {
  /** Returns the URL of the order. */
  newOrder(domain: string): Promise<string>;
  /** Continues an order from any state. Returns the chain in PEM. */
  complete(orderUrl: string, domain: string, key: string): Promise<string>;
}

/** The authority has said no, so continuing the same order would not help. */
export class AcmeRefusal extends Error {}

interface Problem {
  readonly type?: string;
  readonly detail?: string;
}

interface Resource {
  readonly status: string;
  readonly error?: Problem;
}

interface Order extends Resource {
  readonly authorizations: readonly string[];
  readonly finalize: string;
  readonly certificate?: string;
}

interface Authorization extends Resource {
  readonly challenges: readonly (Resource & { readonly type: string; readonly url: string })[];
}

/** A signed request. Without a payload it only reads. */
type Post = (url: string, payload?: object) => Promise<ShortAnswer>;

const mostNonces = 20;
const longestWaitMs = 120_000;

/** Creates the account unless it exists. */
export async function acmeClient(options: AcmeOptions): Promise<AcmeClient> {
  const { account } = options;
  const directory: Record<'newNonce' | 'newAccount' | 'newOrder', string> = JSON.parse(
    accepted(await send(options, 'GET', options.url)).text,
  );
  let nonce: unknown;
  let signer: object = { jwk: account.jwk };

  async function post(url: string, payload?: object): Promise<ShortAnswer> {
    for (let attempt = 1; ; attempt++) {
      nonce ??= (await send(options, 'HEAD', directory.newNonce)).headers['replay-nonce'];
      const answer = await send(options, 'POST', url, signed(account, { ...signer, nonce, url }, payload));
      nonce = answer.headers['replay-nonce'];
      const isStale = answer.status === 400 && problemOf(answer).type === 'urn:ietf:params:acme:error:badNonce';
      if (!isStale || attempt === mostNonces) return accepted(answer);
    }
  }

  signer = { kid: locationOf(await post(directory.newAccount, { termsOfServiceAgreed: true })) };
  return {
    newOrder: async (value) => locationOf(await post(directory.newOrder, { identifiers: [{ type: 'dns', value }] })),
    async complete(url, domain, key) {
      let order = await readAfter<Order>(post, url, []);
      if (order.status === 'pending') {
        for (const authorization of order.authorizations) await authorize(post, authorization);
        order = await readAfter(post, url, ['pending']);
      }
      if (order.status === 'ready') {
        await post(order.finalize, { csr: signingRequest(domain, key).toString('base64url') });
      }
      order = await readAfter(post, url, ['ready', 'processing']);
      if (order.certificate === undefined) throw new AcmeRefusal(order.error?.detail ?? `the order is ${order.status}`);
      return (await post(order.certificate)).text;
    },
  };
}

async function authorize(post: Post, url: string): Promise<void> {
  const before = await readAfter<Authorization>(post, url, []);
  if (before.status === 'valid') return;
  const challenge = before.challenges.find(({ type }) => type === 'http-01');
  if (challenge === undefined) throw new AcmeRefusal('the authority does not offer the challenge http-01');
  if (challenge.status === 'pending') await post(challenge.url, {});
  const { status, challenges } = await readAfter<Authorization>(post, url, ['pending']);
  if (status === 'valid') return;
  throw new AcmeRefusal(challenges.find(({ error }) => error)?.error?.detail ?? `the authorization is ${status}`);
}

/** Reads a resource until it has none of these states. */
async function readAfter<T extends Resource>(post: Post, url: string, states: readonly string[]): Promise<T> {
  const endMs = performance.now() + longestWaitMs;
  for (let attempt = 1; ; attempt += 1) {
    const answer = await post(url);
    const resource: T = JSON.parse(answer.text);
    if (!states.includes(resource.status)) return resource;
    const pauseMs = backoffMs({ firstMs: 250, maxMs: 5_000 }, attempt);
    const waitMs = Math.max(pauseMs, Number(answer.headers['retry-after']) * 1000 || 0);
    if (performance.now() + waitMs > endMs) throw new Error(`${url} is still ${resource.status}`);
    await sleep(waitMs, undefined, { ref: false });
  }
}

async function send(options: AcmeOptions, method: string, url: string, body = ''): Promise<ShortAnswer> {
  if (!options.mayContinue()) throw new Error('the order was interrupted');
  if (!String(url).startsWith('https://')) throw new Error(`${url} is not an https URL`);
  const headers = { 'user-agent': `stellwerk/${version}`, 'content-type': 'application/jose+json' };
  return shortRequest(url, { method, headers, body, ca: options.roots, timeoutMs: 30_000 }).catch((error: Error) => {
    throw new Error(`${url}: ${error.message}`);
  });
}

function signed({ key }: Account, header: object, content: object | undefined): string {
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const head = encode({ alg: 'ES256', ...header });
  const payload = content === undefined ? '' : encode(content);
  const signature = sign('sha256', Buffer.from(`${head}.${payload}`), { key, dsaEncoding: 'ieee-p1363' });
  return JSON.stringify({ protected: head, payload, signature: signature.toString('base64url') });
}

function accepted(answer: ShortAnswer): ShortAnswer {
  if (answer.status < 300) return answer;
  const text = problemOf(answer).detail ?? `the authority answers with status ${answer.status}`;
  throw answer.status >= 500 || answer.status === 429 ? new Error(text) : new AcmeRefusal(text);
}

function problemOf({ text }: ShortAnswer): Problem {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    return {};
  }
}

function locationOf({ headers }: ShortAnswer): string {
  if (headers.location === undefined) throw new Error('the answer of the authority has no Location');
  return headers.location;
}

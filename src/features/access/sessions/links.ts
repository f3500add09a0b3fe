// Login links. The host that issues a link keeps it in memory, and the others ask that host. So it works only once.
import { randomBytes } from 'node:crypto';
import type { LeaderHttp } from '../../../agent/peers/leader.ts';
import { type PublishedUi, uiObstacle } from '../../../apps/model/published-ui.ts';
import { attempts } from '../../../http/access/attempts.ts';
import type { Browser } from '../../../http/access/browser-sessions.ts';
import { setCookie } from '../../../http/access/session.ts';
import { digestOf, expiryText, type KeptToken } from '../../../http/access/token.ts';
import { type ReplyOf, route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { json, problem, RequestFailure, type Route } from '../../../http/route.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import { type LinkView, readCode } from './api.ts';
import { sessionsContract as contract } from './contract.ts';
import { audited, type Sender, type SessionRequest, type SessionRoutesOptions, subjectOf } from './routes.ts';

export interface LinkOptions extends Omit<SessionRoutesOptions, 'validOf'> {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  /** The tokens that all hosts know. */
  readonly people: () => readonly KeptToken[];
  readonly ui: () => PublishedUi | null;
  readonly http: Pick<LeaderHttp, 'postOnce'>;
  /** Returns the text of a new session. */
  readonly startSession: (token: KeptToken, browser: Browser) => string;
}

interface Link {
  readonly name: string;
  readonly issuer: string;
  readonly expiresMs: number;
  /** See `fingerprintOf`. */
  readonly fingerprint: string;
}

const toPeer = { timeoutMs: 5_000, maxBytes: 1024, isOnce: true } as const;
const maxLinksOfPerson = 10;
const again = 'Create a new one with: stellwerk ui link';

export function tagOf(hostId: string): string {
  return digestOf(hostId).slice(0, 8);
}

export function linkRoutes(options: LinkOptions): readonly Route[] {
  const { peers, nowMs } = options;
  /** By the digest of the code, oldest first. */
  const links = new Map<string, Link>();
  const guesses = attempts();
  const personNamed = (name: string): KeptToken | undefined =>
    options.people().find((each) => each.name === name && each.sessionMs === undefined);
  /** Changes with everything that ends all sessions of one of them. */
  const fingerprintOf = (names: readonly string[]): string =>
    names
      .map((name) => [
        options.tokens().find((each) => each.name === name)?.digest,
        options.store.of(name).endedUpTo,
        options.ui()?.since,
      ])
      .join();

  function personFor(request: Sender, named: string | null | undefined): KeptToken {
    const name = subjectOf(request, named, options.tokens());
    // Otherwise a stolen session could replace itself for ever.
    if (request.session !== undefined)
      throw new RequestFailure(403, 'a session cannot create links; use: stellwerk ui link');
    const person = personNamed(name);
    if (person === undefined && options.people().some((each) => each.name === name))
      throw new RequestFailure(409, `${name} is the member of a group, and logs in only through the provider`);
    if (person === undefined)
      throw new RequestFailure(
        409,
        `only this host knows the token ${name}. Name a person of "stellwerk users": stellwerk ui link NAME`,
      );
    const expiry = expiryText(person, nowMs());
    if (expiry !== null) throw new RequestFailure(409, expiry);
    return person;
  }

  function issue(request: SessionRequest<'POST /v1/sessions/links'>): LinkView {
    const { name } = personFor(request, request.body.name);
    const ui = options.ui();
    const obstacle = uiObstacle(ui);
    if (obstacle !== null) throw new RequestFailure(409, obstacle);
    for (const [digest, { expiresMs }] of links) if (expiresMs <= nowMs()) links.delete(digest);
    const own = [...links].filter(([, link]) => link.name === name);
    for (const [digest] of own.slice(0, 1 - maxLinksOfPerson)) links.delete(digest);
    const code = [tagOf(peers.self.id), name, randomBytes(16).toString('hex')].join('~');
    const expiresMs = nowMs() + request.body.validMs;
    links.set(digestOf(code), {
      name,
      issuer: request.principal,
      expiresMs,
      fingerprint: fingerprintOf([name, request.principal]),
    });
    // Browsers send no fragment, so the code appears in no log.
    return { name, url: `${ui?.url}/#link=${code}`, expiresMs };
  }

  function spend(digest: string): boolean {
    const link = links.get(digest);
    links.delete(digest);
    return (
      link !== undefined && nowMs() < link.expiresMs && link.fingerprint === fingerprintOf([link.name, link.issuer])
    );
  }

  async function spendAt(hostTag: string, digest: string): Promise<boolean> {
    if (hostTag === tagOf(peers.self.id)) return spend(digest);
    const issuer = peers.members().find(({ id }) => tagOf(id) === hostTag);
    if (issuer === undefined) return false;
    const request = { ...toPeer, addr: issuer.addr, body: { digest } };
    const answer = await askPeer(options.http, contract, 'POST /v1/peer/login-link', request).catch(() => {
      throw new RequestFailure(503, `The host that has issued this link does not answer. ${again}`);
    });
    return answer.isValid;
  }

  async function logIn({
    body: { code },
    browser,
    remoteAddress,
  }: SessionRequest<'POST /v1/login/link'>): Promise<ReplyOf<typeof contract, 'POST /v1/login/link'>> {
    if (!browser?.isPublished) return problem(403, 'A link works only at the published address.');
    const [parts, digest] = [readCode(code), digestOf(code)];
    if (parts === null) return problem(400, `This link is incomplete. ${again}`);
    const waitS = guesses.waitS(remoteAddress, digest, nowMs());
    if (waitS > 0) return problem(429, `Too many wrong links came from ${remoteAddress}. Try again in ${waitS} s.`);
    const isValid = await spendAt(parts.hostTag, digest);
    guesses.note(remoteAddress, digest, isValid, nowMs());
    const person = isValid ? personNamed(parts.name) : undefined;
    if (person === undefined) return problem(401, `This link has been used, or is no longer valid. ${again}`);
    const expiry = expiryText(person, nowMs());
    if (expiry !== null) return problem(403, expiry);
    const headers = { 'set-cookie': setCookie(browser, options.startSession(person, browser)) };
    return { ...json({ name: person.name }), principal: person.name, headers };
  }

  return [
    audited(
      options.audit,
      route(contract, 'POST /v1/sessions/links', (request) => json(issue(request))),
    ),
    route(contract, 'POST /v1/login/link', logIn),
    route(contract, 'POST /v1/peer/login-link', ({ body }) => json({ isValid: spend(body.digest) })),
  ];
}

// Login links. The host that issues a link keeps it in memory, and the others ask that host. So it works only once.
import { randomBytes } from 'node:crypto';
import { type PublishedUi, uiObstacle } from '../../../apps/model/published-ui.ts';
import { whole } from '../../../base/checks.ts';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { attempts } from '../../../http/access/attempts.ts';
import type { Browser } from '../../../http/access/browser-sessions.ts';
import { setCookie } from '../../../http/access/session.ts';
import { digestOf, expiryText, type KeptToken } from '../../../http/access/token.ts';
import {
  failable,
  type HttpReply,
  type HttpRequest,
  json,
  problem,
  RequestFailure,
  type Route,
} from '../../../http/route.ts';
import type { Peers } from '../../../verwalter/ports.ts';
import type { LeaderHttp } from '../../peers/leader.ts';
import { type LinkView, linkLoginPath, linkMs, linksPath, readCode } from './api.ts';
import { ownChange, type SessionRoutesOptions, subjectOf } from './routes.ts';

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

const peerPath = '/v1/peer/login-link';
const peerTimeoutMs = 5_000;
const maxReplyBytes = 1024;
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

  function personFor(request: HttpRequest, named: unknown): KeptToken {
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

  async function issue(request: HttpRequest, { name: named, validMs = linkMs.usual }: JsonObject): Promise<LinkView> {
    const { name } = personFor(request, named);
    if (!whole(linkMs.min, linkMs.max)(validMs)) throw new RequestFailure(400, 'a link is valid for 1 s to 24 h');
    const ui = options.ui();
    const obstacle = uiObstacle(ui);
    if (obstacle !== null) throw new RequestFailure(409, obstacle);
    for (const [digest, { expiresMs }] of links) if (expiresMs <= nowMs()) links.delete(digest);
    const own = [...links].filter(([, link]) => link.name === name);
    for (const [digest] of own.slice(0, 1 - maxLinksOfPerson)) links.delete(digest);
    const code = [tagOf(peers.self.id), name, randomBytes(16).toString('hex')].join('~');
    const expiresMs = nowMs() + Number(validMs);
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
    const answer = await options.http
      .postOnce(issuer.addr, peerPath, { digest }, peerTimeoutMs, maxReplyBytes)
      .catch(() => {
        throw new RequestFailure(503, `The host that has issued this link does not answer. ${again}`);
      });
    return isObject(answer) && answer.isValid === true;
  }

  async function logIn({ body, browser, remoteAddress }: HttpRequest): Promise<HttpReply> {
    if (!browser?.isPublished) return problem(403, 'A link works only at the published address.');
    const code = isObject(body) && typeof body.code === 'string' ? body.code : '';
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
    ownChange(
      options.audit,
      { path: linksPath, summary: '{"name"?, "validMs"?} → a link that logs a browser in once' },
      issue,
    ),
    {
      method: 'POST',
      path: linkLoginPath,
      access: 'open',
      isLogin: true,
      summary: 'starts the session of a browser: {"code": the code of a link}',
      handle: failable(logIn),
    },
    {
      method: 'POST',
      path: peerPath,
      access: 'cluster',
      summary: 'uses up a login link of this host, for other agents',
      handle: ({ body }) => json({ isValid: isObject(body) && spend(String(body.digest)) }),
    },
  ];
}

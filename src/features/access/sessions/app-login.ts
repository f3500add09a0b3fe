// Carries a login from the web UI to the domain of an app, with a code. As for links, the host that issues a code keeps it
// in memory, so it works only once.
import { randomBytes } from 'node:crypto';
import type { RouterRole } from '../../../apps/model/sites.ts';
import { hasLoginAt } from '../../../apps/router/login.ts';
import { anonymousCalls } from '../../../http/access/anonymous-calls.ts';
import { appCookie, challengeOf } from '../../../http/access/app-visit.ts';
import type { BrowserSessions } from '../../../http/access/browser-sessions.ts';
import { maySee } from '../../../http/access/rights.ts';
import { lifetimeOf } from '../../../http/access/session.ts';
import { digestOf } from '../../../http/access/token.ts';
import type { Answer } from '../../../http/endpoint.ts';
import { route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { json, type OtherReply, RequestFailure, type Route } from '../../../http/route.ts';
import { sessionsContract as contract } from './contract.ts';
import { type LinkOptions, tagOf } from './links.ts';
import { audited, type SessionRequest } from './routes.ts';

export interface AppLoginOptions extends Pick<LinkOptions, 'peers' | 'http' | 'ui' | 'audit' | 'nowMs'> {
  readonly sites: () => RouterRole['sites'];
  readonly cookies: BrowserSessions;
}

interface Issued {
  readonly name: string;
  readonly expiresMs: number;
  /** See `claimOf`. */
  readonly claim: string;
  readonly session: string;
  readonly url: string;
}

type Spent = Answer<'POST /v1/peer/app-login'>['spent'];

const toPeer = { timeoutMs: 5_000, maxBytes: 32 * 1024, isOnce: true } as const;
const codeMs = 60_000;
const maxCodesOfPerson = 50;

/** What the request that brings a code must have. */
function claimOf(app: string, host: string, challenge: string): string {
  return digestOf([app, host, challenge].join('\n'));
}

function targetIn(encoded: string): string {
  const target = Buffer.from(encoded, 'base64url').toString();
  return /^\/[!-~]{0,8000}$/.test(target) ? target : '/';
}

export function appLoginRoutes(options: AppLoginOptions): readonly Route[] {
  const { peers, cookies, nowMs } = options;
  /** By the digest of the code, oldest first. */
  const codes = new Map<string, Issued>();
  const forVisitors = anonymousCalls(nowMs);

  function issue(request: SessionRequest<'POST /v1/sessions/apps'>): Answer<'POST /v1/sessions/apps'> {
    const { browser, principal } = request;
    const { token, session: since } = (browser?.isPublished && cookies.check(browser, nowMs(), true)) || {};
    const ui = options.ui();
    // Beside a token, the server has not checked whether the session of the cookie is idle.
    if (token?.name !== principal || since === undefined || since !== request.session || ui === null)
      throw new RequestFailure(403, 'This needs a session at the published address of the web UI.');
    const { app, host, challenge, target } = request.body;
    const { name } = token;
    // The right comes first, so that the answer reveals no hidden app.
    if (!maySee(token, app))
      throw new RequestFailure(403, `${name} may not see this app. An administrator can allow it.`);
    const session =
      hasLoginAt(options.sites(), app, host) && cookies.forApp({ token, session: since }, { app, host }, nowMs());
    if (!session) throw new RequestFailure(404, 'This cluster has no such app with a login at this domain.');

    for (const [digest, { expiresMs }] of codes) if (expiresMs <= nowMs()) codes.delete(digest);
    const own = [...codes].filter(([, each]) => each.name === name);
    for (const [digest] of own.slice(0, 1 - maxCodesOfPerson)) codes.delete(digest);
    const code = `${tagOf(peers.self.id)}${randomBytes(16).toString('hex')}`;
    // All routers have the port of the web UI. The browser chooses neither the port nor the scheme.
    const origin = ui.url.replace(`//${ui.domain}`, `//${host}`);
    const url = `${origin}${targetIn(target)}`;
    codes.set(digestOf(code), {
      name,
      expiresMs: nowMs() + codeMs,
      claim: claimOf(app, host, challenge),
      session,
      url,
    });
    return { url: `${origin}/.well-known/stellwerk/login/${app}?code=${code}` };
  }

  /** A wrong claim also uses the code up. Otherwise somebody could start a login, and have another person complete it. */
  function spend(digest: string, claim: string): Spent {
    const issued = codes.get(digest);
    codes.delete(digest);
    if (issued === undefined || issued.expiresMs <= nowMs()) return null;
    return { session: issued.claim === claim ? issued.session : null, url: issued.url };
  }

  async function spendAnywhere(code: string, claim: string, visitor: string): Promise<Spent> {
    const digest = digestOf(code);
    if (code.startsWith(tagOf(peers.self.id))) return spend(digest, claim);
    const issuer = peers.members().find(({ id }) => code.startsWith(tagOf(id)));
    if (issuer === undefined) return null;
    const request = { ...toPeer, addr: issuer.addr, body: { digest, claim } };
    const ask = async (): Promise<Spent> =>
      (await askPeer(options.http, contract, 'POST /v1/peer/app-login', request)).spent;
    return forVisitors(visitor, ask, (spent) => spent !== null).catch(() => null);
  }

  async function finish({ visit }: SessionRequest<'GET /v1/app-login/finish'>): Promise<OtherReply> {
    if (visit === undefined) return failurePage('/');
    const { app, host, binding, target } = visit;
    const [, code = ''] = /\?code=([0-9a-f]{40})$/.exec(target) ?? [];
    const spent = await spendAnywhere(
      code,
      binding === '' ? '' : claimOf(app, host, challengeOf(binding)),
      visit.visitor,
    );
    if (spent?.session)
      return redirect({
        location: spent.url,
        'set-cookie': appCookie(`app-${app}`, spent.session, lifetimeOf(true).idle),
      });
    const url = spent?.url.startsWith(`https://${host}${visit.port}/`) ? spent.url : '/';
    // Another tab has logged in meanwhile. Without a session, a redirect could loop.
    return cookies.checkForApp(visit.session, visit, nowMs()) ? redirect({ location: url }) : failurePage(url);
  }

  return [
    audited(
      options.audit,
      route(contract, 'POST /v1/sessions/apps', (request) => json(issue(request))),
    ),
    route(contract, 'GET /v1/app-login/finish', finish),
    route(contract, 'POST /v1/peer/app-login', ({ body }) => json({ spent: spend(body.digest, body.claim) })),
  ];
}

function redirect(headers: Readonly<Record<string, string>>): OtherReply {
  return { status: 302, text: '', contentType: 'text/plain', headers };
}

function failurePage(url: string): OtherReply {
  const href = url.replace(/[&"<>]/g, (letter) => `&#${letter.charCodeAt(0)};`);
  const text = `<!doctype html><meta name="viewport" content="width=device-width"><title>The login has failed</title><h1>The login has failed</h1><p>It has expired, or has begun in another browser. The browser must allow cookies.</p><p><a href="${href}">Try again</a></p>\n`;
  return { status: 401, text, contentType: 'text/html; charset=utf-8' };
}

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { accessControl } from '../../src/http/access/access.ts';
import { attempts } from '../../src/http/access/attempts.ts';
import { readSession, sessionMs } from '../../src/http/access/session.ts';
import { digestOf, keptToken, keptTokens } from '../../src/http/access/token.ts';
import { json, type Route } from '../../src/http/route.ts';
import { type HttpServer, startHttp } from '../../src/http/server.ts';
import { untilPasses } from '../support/until.ts';
import { asJson, ask, type Reply } from './ask.ts';
import { WebSocket } from './websocket.ts';

const ann = { name: 'ann', role: 'act', schedulerRoles: ['web'], secret: 'anns-secret' } as const;
const bob = { name: 'bob', role: 'admin', schedulerRoles: null, secret: 'bobs-secret' } as const;
const key = Buffer.alloc(32, 7);
let changes = 0;
const routes: readonly Route[] = [
  { method: 'GET', path: '/v1/read', access: 'read', summary: '', handle: () => json('read') },
  { method: 'GET', path: '/health', access: 'read', localAlways: true, summary: '', handle: () => json('fine') },
  {
    method: 'POST',
    path: '/v1/change',
    access: 'admin',
    summary: '',
    handle({ principal }) {
      changes += 1;
      return json(principal);
    },
  },
];
const stream = {
  path: '/v1/live',
  summary: '',
  open: (_: unknown, send: (message: unknown) => void) => {
    send('hello');
    return () => {};
  },
};

const audited: string[] = [];
let server: HttpServer;
let port: number;
const start = () =>
  startHttp({
    host: '127.0.0.1',
    port: 0,
    openTo: 'nobody',
    tokens: [ann, bob],
    clusterKeys: [key],
    audit: ({ principal, path, status }) => audited.push(`${principal} ${path} ${status}`),
    routes,
    streams: [stream],
  });
beforeAll(async () => {
  server = await start();
  port = server.port;
});
afterAll(() => server.stop());
afterEach(() => {
  server.setTokens(keptTokens([ann, bob]));
  vi.useRealTimers();
});

const logIn = (token: string, at = port, headers = {}): Promise<Reply> =>
  ask({
    port: at,
    method: 'POST',
    path: '/v1/login',
    headers: { ...asJson, ...headers },
    body: JSON.stringify({ token }),
  });
const cookieOf = (reply: Reply): string => reply.headers['set-cookie']?.[0]?.split(';')[0] ?? '';
const origin = () => `http://127.0.0.1:${port}`;
const change = (headers: Record<string, string>) =>
  ask({ port, method: 'POST', path: '/v1/change', headers: { ...asJson, ...headers }, body: '{}' });

describe('a login', () => {
  it('with JSON or a form gives a cookie that scripts cannot read and other sites do not get', async () => {
    const reply = await logIn('anns-secret');
    expect(reply.status).toBe(200);
    expect(JSON.parse(reply.text)).toEqual({ name: 'ann', role: 'act', scheduler_roles: ['web'] });
    expect(reply.headers['set-cookie']).toEqual([
      expect.stringMatching(/^stellwerk-\d+=ann:\d+:\d+:\w{64}; Path=\/; Max-Age=1800; HttpOnly; SameSite=Strict$/),
    ]);
    const form = { 'content-type': 'application/x-www-form-urlencoded' };
    expect(
      (await ask({ port, method: 'POST', path: '/v1/login', headers: form, body: 'token=anns-secret' })).status,
    ).toBe(200);
  });

  it.each([
    ['wrong', 401, 'this agent does not know the token'],
    ['', 400, 'give the token'],
  ])('with %j is refused in words', async (token, status, words) => {
    const reply = await logIn(token);
    expect(reply.status).toBe(status);
    expect(JSON.parse(reply.text).error).toContain(words);
    expect(reply.headers['set-cookie']).toBeUndefined();
  });

  it('from a page of another origin is refused', async () => {
    expect((await logIn('anns-secret', port, { origin: 'http://127.0.0.1:1' })).status).toBe(403);
  });
});

describe('a session', () => {
  it('reads, and says whose it is', async () => {
    expect((await ask({ port, path: '/v1/read' })).status).toBe(401);
    const cookie = cookieOf(await logIn('anns-secret'));
    expect((await ask({ port, path: '/v1/read', headers: { cookie: `other=1; ${cookie}` } })).status).toBe(200);
    const session = await ask({ port, path: '/v1/session', headers: { cookie } });
    expect(JSON.parse(session.text)).toEqual({ name: 'ann', role: 'act', scheduler_roles: ['web'] });
  });

  it('changes something only from a page of this agent', async () => {
    const cookie = cookieOf(await logIn('bobs-secret'));
    changes = 0;
    expect((await change({ cookie })).status).toBe(401);
    for (const foreign of ['null', 'http://127.0.0.1:1', 'http://evil.example', `ftp://127.0.0.1:${port}`]) {
      expect((await change({ cookie, origin: foreign })).status).toBe(403);
    }
    expect(changes).toBe(0);
    const reply = await change({ cookie, origin: origin() });
    expect([reply.status, reply.text, changes]).toEqual([200, '"bob"', 1]);
  });

  it('allows what its token allows', async () => {
    const cookie = cookieOf(await logIn('anns-secret'));
    const reply = await change({ cookie, origin: origin() });
    expect([reply.status, JSON.parse(reply.text).error]).toEqual([403, 'this needs an administrator']);
  });

  it('does not take the place of a token that is sent too', async () => {
    const cookie = cookieOf(await logIn('bobs-secret'));
    expect((await change({ cookie, authorization: 'Bearer bobs-secret' })).status).toBe(200);
    expect((await change({ cookie, origin: origin(), authorization: 'Bearer wrong' })).status).toBe(401);
  });

  it('opens a WebSocket from a page of this agent, which closes when the person is removed', async () => {
    const cookie = cookieOf(await logIn('anns-secret'));
    const url = `ws://127.0.0.1:${port}/v1/live`;
    await expect(WebSocket(url, { cookie })).rejects.toThrow('401');
    await expect(WebSocket(url, { cookie, origin: 'http://127.0.0.1:1' })).rejects.toThrow('403');
    const client = await WebSocket(url, { cookie, origin: origin() });
    const byToken = await WebSocket(`${url}?token=bobs-secret`);
    await untilPasses(() => expect([client.messages, byToken.messages]).toEqual([['"hello"'], ['"hello"']]));
    server.setTokens([keptToken(bob)]);
    expect(server.streamClients()).toBe(1);
    client.close();
    byToken.close();
    const reply = await ask({ port, path: '/v1/read', headers: { cookie } });
    expect([reply.status, JSON.parse(reply.text).error]).toEqual([401, 'the session has ended: log in again']);
  });

  it('ends when the person gets another token, and follows a change of the role', async () => {
    const cookie = cookieOf(await logIn('bobs-secret'));
    server.setTokens(keptTokens([{ ...bob, role: 'view' }]));
    expect((await change({ cookie, origin: origin() })).status).toBe(403);
    server.setTokens(keptTokens([{ ...bob, secret: 'new' }]));
    expect((await ask({ port, path: '/v1/read', headers: { cookie } })).status).toBe(401);
  });

  it('is valid on all hosts with the cluster key and the token', async () => {
    const other = await start();
    const [, text = ''] = cookieOf(await logIn('anns-secret')).split('=');
    const there = { port: other.port, path: '/v1/read', headers: { cookie: `stellwerk-${other.port}=${text}` } };
    expect((await ask(there)).status).toBe(200);
    other.setTokens(keptTokens([bob]));
    expect((await ask(there)).status).toBe(401);
    await other.stop();
  });

  it('ends at the logout, also for copies of the cookie', async () => {
    const cookie = cookieOf(await logIn('anns-secret'));
    const reply = await ask({ port, method: 'POST', path: '/v1/logout', headers: { cookie, origin: origin() } });
    expect(reply.headers['set-cookie']?.[0]).toMatch(/=; Path=\/; Max-Age=0;/);
    expect(audited.slice(-2)).toEqual(['ann /v1/login 200', 'ann /v1/logout 200']);
    expect((await ask({ port, path: '/v1/read', headers: { cookie } })).status).toBe(401);
  });

  it('is renewed while it is used, for half a day', () => {
    const control = accessControl({
      host: '127.0.0.1',
      ownAuthorities: () => null,
      tokens: keptTokens([ann]),
      clusterKeys: [key],
      openTo: 'nobody',
      hostNames: [],
    });
    const login = control.logIn('anns-secret', { host: '', cookie: '', remoteAddress: '127.0.0.1' }, 1_000);
    if (login.kind !== 'session') throw new Error('no session');
    let { text } = login;
    const asked = (session: string) => ({
      access: 'read' as const,
      changes: false,
      remoteAddress: '127.0.0.1',
      host: '127.0.0.1:8379',
      origin: '',
      authorization: '',
      cookie: `stellwerk-8379=${session}`,
      queryToken: null,
      proof: null,
      signed: { method: 'GET', target: '/', host: '', body: new Uint8Array() },
    });
    expect(control.decide(asked(text), 1_000 + sessionMs.idle + 1).kind).toBe('refused');
    const stepMs = sessionMs.idle - 1;
    for (let nowMs = 1_000 + stepMs; nowMs <= 1_000 + sessionMs.whole; nowMs += stepMs) {
      const decision = control.decide(asked(text), nowMs);
      if (decision.kind !== 'granted' || decision.renewed === undefined) throw new Error(`ended at ${nowMs}`);
      text = decision.renewed;
      expect(control.decide(asked(text), nowMs)).not.toHaveProperty('renewed');
    }
    expect(readSession(text)?.sinceMs).toBe(1_000);
    expect(control.decide(asked(text), 1_001 + sessionMs.whole).kind).toBe('refused');
  });

  it('cannot be changed or made up', async () => {
    const cookie = cookieOf(await logIn('anns-secret'));
    const [name = '', text = ''] = cookie.split('=');
    await fc.assert(
      fc.property(fc.nat(text.length - 1), fc.constantFrom(...'0123456789abc:.'), async (at, char) => {
        fc.pre(text[at] !== char);
        const changed = `${name}=${text.slice(0, at)}${char}${text.slice(at + 1)}`;
        expect((await ask({ port, path: '/v1/read', headers: { cookie: changed } })).status).toBe(401);
      }),
      { numRuns: 50 },
    );
  });
});

describe('an agent that answers nobody without a token', () => {
  it('still tells local users whether it is healthy', async () => {
    expect((await ask({ port, path: '/health' })).status).toBe(200);
    expect((await ask({ port, path: '/v1/read' })).status).toBe(401);
    const headers = { authorization: 'Bearer anns-secret' };
    expect((await ask({ port, path: '/v1/read', headers })).status).toBe(200);
  });
});

describe('a browser that opens a page without a session', () => {
  it('gets the form at the same address, and may load only its files', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'login-'));
    const builtIn = join(folder, 'built-in');
    for (const each of ['built-in/assets', 'frontend/own/js']) mkdirSync(join(folder, each), { recursive: true });
    writeFileSync(join(builtIn, 'index.html'), 'the form');
    writeFileSync(join(builtIn, 'assets', 'a.js'), 'its script');
    writeFileSync(join(folder, 'frontend', 'own', 'index.html'), 'own page');
    writeFileSync(join(folder, 'frontend', 'own', 'js', 'b.js'), 'own script');
    const frontends = { folder: join(folder, 'frontend'), defaultName: 'own' };
    const own = await startHttp({
      ...{ host: '127.0.0.1', port: 0, openTo: 'nobody', staticDir: builtIn },
      ...{ frontends, tokens: [bob], routes },
    });
    const look = async (path: string, headers = {}) => {
      const reply = await ask({ port: own.port, path, headers: { accept: 'text/html,*/*;q=0.8', ...headers } });
      return `${reply.status} ${reply.text}`;
    };
    try {
      for (const path of ['/', '/~own/x', '/~own/js/b.js', '/v1/read']) expect(await look(path)).toBe('401 the form');
      expect(await look('/assets/a.js')).toBe('200 its script');
      expect(await look('/~common/roles')).toBe('200 the form');
      expect(await look('/v1/read', { accept: '*/*' })).toBe(
        '401 {"error":"this needs the token","code":"unauthorized"}',
      );
      const cookie = cookieOf(await logIn('bobs-secret', own.port));
      expect(await look('/', { cookie })).toBe('200 own page');
      expect(await look('/~own/js/b.js', { cookie })).toBe('200 own script');
      expect(await look('/v1/read', { cookie })).toBe('200 "read"');
    } finally {
      await own.stop();
      rmSync(folder, { recursive: true });
    }
  });
});

describe('attempts', () => {
  it('with many wrong tokens have to wait, while valid ones that were used before go on', () => {
    const control = accessControl({
      host: '127.0.0.1',
      ownAuthorities: () => null,
      tokens: keptTokens([ann, bob]),
      clusterKeys: [key],
      openTo: 'nobody',
      hostNames: [],
    });
    const logInFrom = (secret: string, nowMs = 0) => {
      const login = control.logIn(secret, { host: '', cookie: '', remoteAddress: '10.0.0.1' }, nowMs);
      return login.kind === 'refused' ? login.status : login.token.name;
    };
    expect(logInFrom('anns-secret')).toBe('ann');
    // The same wrong token again and again, as an outdated program sends it, counts once.
    for (let count = 0; count < 50; count += 1) expect(logInFrom('outdated')).toBe(401);
    for (let count = 1; count < 20; count += 1) expect(logInFrom(`guess-${count}`)).toBe(401);
    expect([logInFrom('guess-20'), logInFrom('bobs-secret')]).toEqual([429, 429]);
    expect(logInFrom('anns-secret')).toBe('ann');
    expect(logInFrom('bobs-secret', 5_000)).toBe('bob');
  });

  it('are told how long they have to wait', async () => {
    const busy = await startHttp({ host: '127.0.0.1', port: 0, openTo: 'nobody', tokens: [ann], routes });
    const read = (_: unknown, at: number) =>
      ask({ port: busy.port, path: '/v1/read', headers: { authorization: `Bearer guess-${at}` } });
    const refused = (await Promise.all(Array.from({ length: 60 }, read))).filter(({ status }) => status === 429);
    expect(refused.length).toBeGreaterThan(0);
    for (const { headers } of refused) expect(Number(headers['retry-after'])).toBeGreaterThan(0);
    await busy.stop();
  });

  it('from other addresses are not affected, and time allows new ones', () => {
    const guesses = attempts();
    for (let count = 0; count < 20; count += 1) guesses.note('2001:db8::1', digestOf(String(count)), false, 0);
    expect(guesses.waitS('2001:db8::1', 'new', 0)).toBe(5);
    expect(guesses.waitS('2001:db8::ffff:0:1', 'new', 0)).toBe(5);
    expect(guesses.waitS('2001:db8:0:1::1', 'new', 0)).toBe(0);
    expect(guesses.waitS('10.0.0.1', 'new', 0)).toBe(0);
    expect(guesses.waitS('2001:db8::1', 'new', 5_000)).toBe(0);
  });
});

// Two HTTP servers with sessions and shared records. They reach each other through function calls.
import { onTestFinished } from 'vitest';
import { openRecords } from '../../../src/agent/records/store.ts';
import type { PublishedUi } from '../../../src/apps/model/published-ui.ts';
import type { RouterRole } from '../../../src/apps/model/sites.ts';
import { startSessions } from '../../../src/features/access/sessions/start.ts';
import { keptTokens } from '../../../src/http/access/token.ts';
import { json, type Route } from '../../../src/http/route.ts';
import { startHttp } from '../../../src/http/server.ts';
import { asJson, ask } from '../../http/ask.ts';

export const domain = 'ui.test';
/** What the router and a browser send. */
export const published = { host: domain, origin: `https://${domain}`, 'stellwerk-client': '203.0.113.7' };

const keys = [Buffer.alloc(32, 7)];
const certificate = { domain, source: 'own', notAfter: Date.UTC(2100, 0), problem: null } as const;
const ofFile = keptTokens([
  { name: 'root', role: 'admin', schedulerRoles: null, secret: 'root' },
  { name: 'bob', role: 'view', schedulerRoles: null, secret: 'namesake' },
]);
const others = (['open', 'read'] as const).map(
  (access): Route => ({
    method: 'GET',
    path: access === 'open' ? '/v1/open' : '/v1/peer/read',
    access,
    summary: '',
    handle: () => json({}),
  }),
);

export async function twoHosts(atEnd: (stop: () => Promise<void>) => void = onTestFinished) {
  const world = {
    isCut: false,
    sites: {} as RouterRole['sites'],
    aheadMs: 0,
    ui: { domain, since: 1, url: published.origin, allow: null, certificate } as PublishedUi | null,
    people: keptTokens([
      { name: 'ann', role: 'view', schedulerRoles: null, secret: 'ann' },
      { name: 'bob', role: 'admin', schedulerRoles: null, secret: 'bob' },
    ]),
  };
  const routesOf = new Map<string, readonly Route[]>();
  const listeners: (() => void)[] = [];
  const tokens = () => [...world.people, ...ofFile];
  const nowMs = () => Date.now() + world.aheadMs;

  async function call(addr: string, path: string, body: unknown) {
    const route = routesOf.get(addr)?.find((each) => each.path === path);
    if (world.isCut || route === undefined) throw new Error('connection refused');
    return ((await route.handle({ body } as never)) as { json: unknown }).json;
  }

  async function start(id: string, other: string) {
    const member = { id: other, addr: other, hostname: other, liveness: 'alive' };
    const peers = { self: { id }, members: () => [member], onChange: () => () => {} } as never;
    const common = { keys, peers, nowMs, http: { postJson: call, postOnce: call } };
    const records = openRecords({
      ...common,
      storageDir: null,
      needed: () => 2,
      random: () => 0,
      log() {},
      compareMs: 20,
    });
    const sessions = startSessions({
      ...{ ...common, records, tokens, warn() {}, audit() {} },
      ...{ people: () => world.people, ui: () => world.ui, publication: () => world.ui },
      ...{ sites: () => world.sites, provider: { records, keyFile: '', outages: { note() {} } } },
      connections: { file: null, sweep: async () => [] },
      onSchedule(listener) {
        listeners.push(listener);
        return () => {};
      },
    });
    const routes = [...sessions.routes, records.route, ...others];
    routesOf.set(id, routes);
    const streams = [{ path: '/v1/live', summary: '', open: () => () => {} }];
    const server = await startHttp({
      host: '127.0.0.1',
      port: 0,
      clusterKeys: keys,
      tokens: tokens(),
      routes,
      streams,
      onSession: sessions.note,
    });
    sessions.follow(server.setSessionRules);
    listeners.push(() => server.setTokens(tokens()));
    atEnd(() => {
      sessions.stop();
      records.stop();
      return server.stop(0);
    });

    async function send(path: string, headers: object, body?: object) {
      const sent = body && { method: 'POST', body: JSON.stringify(body) };
      const reply = await ask({ port: server.port, path, headers: { ...asJson, ...headers }, ...sent });
      const [setCookie = ''] = reply.headers['set-cookie'] ?? [];
      return { ...JSON.parse(reply.text), status: reply.status, setCookie, cookie: setCookie.split(';')[0] };
    }
    const as = (token: string, path: string, body?: object) => send(path, { authorization: `Bearer ${token}` }, body);
    return {
      ...{ server, send, as },
      logIn: async (token: string): Promise<string> => (await send('/v1/login', published, { token })).cookie,
      nameOf: async (cookie: string) => (await send('/v1/session', { ...published, cookie })).name,
      link: async (token: string): Promise<string> =>
        (await as(token, '/v1/sessions/links', {})).url.split('#link=')[1],
      redeem: (code: string) => send('/v1/login/link', published, { code }),
    };
  }

  function change(changes: Partial<typeof world>): void {
    Object.assign(world, changes);
    for (const listener of listeners) listener();
  }
  return { a: await start('a', 'b'), b: await start('b', 'a'), world, change };
}

import { describe, expect, it } from 'vitest';
import { linkMs } from '../../../src/features/access/sessions/api.ts';
import { linksOf } from '../../../src/features/alerts/links.ts';
import { WebSocket } from '../../http/websocket.ts';
import { untilPasses } from '../../support/until.ts';
import { domain, published, twoHosts } from './hosts.ts';

describe('the published address', () => {
  it('needs a login even of a local client, and offers no route for hosts', async () => {
    const { a } = await twoHosts();
    expect((await a.send('/v1/session', {})).status).toBe(200);
    expect((await a.send('/v1/session', { ...published, 'stellwerk-client': '127.0.0.1' })).status).toBe(401);
    const admin = { ...published, authorization: 'Bearer bob' };
    for (const reply of [
      a.send('/v1/open', admin),
      a.send('/v1/peer/read', admin),
      a.send('/v1/peer/records', admin, {}),
    ])
      expect((await reply).error).toBe('the published address does not offer this');
  });

  it('has a cookie that a sibling domain can neither set nor use', async () => {
    const { a } = await twoHosts();
    const { setCookie, cookie } = await a.send('/v1/login', published, { token: 'ann' });
    expect(setCookie).toMatch(/^__Host-stellwerk=[\w:]+; Path=\/; Max-Age=1209600; HttpOnly; SameSite=Strict; Secure$/);
    const planted = await a.logIn('bob');
    expect(
      await a.nameOf(`a=1; \u00a0${planted}; ${planted.replace('__Host-stellwerk', 'stellwerk-80')}; ${cookie}`),
    ).toBe('ann');
    for (const origin of [`https://shop.${domain}`, `http://${domain}`])
      expect((await a.send('/v1/logout', { ...published, origin, cookie }, {})).status).toBe(403);
    expect((await a.send('/v1/login', published, { token: 'bob', fromAddress: true })).status).toBe(403);
  });

  it('has sessions that open nothing at the port of the agent, or after the publication', async () => {
    const { a, world, change } = await twoHosts();
    const [cookie, ui] = [await a.logIn('bob'), world.ui!];
    expect(
      (await a.send('/v1/session', { cookie: cookie.replace('__Host-stellwerk', `stellwerk-${a.server.port}`) })).name,
    ).toBeNull();
    await WebSocket(`ws://127.0.0.1:${a.server.port}/v1/live?token=bob`, published);
    change({ ui: null });
    expect(a.server.streamClients()).toBe(0);
    expect((await a.send('/v1/login', published, { token: 'bob' })).error).toContain('not published');
    change({ ui: { ...ui, since: 2 } });
    expect([await a.nameOf(cookie), (await a.as('bob', '/v1/sessions')).sessions]).toEqual([undefined, []]);
  });

  it('limits wrong tokens for each client of the router', async () => {
    const { a } = await twoHosts();
    for (let guess = 0; (await a.send('/v1/login', published, { token: `${guess}` })).status !== 429; guess++)
      expect(guess).toBeLessThan(100);
    expect(
      (await a.send('/v1/login', { ...published, 'stellwerk-client': '203.0.113.8' }, { token: 'ann' })).status,
    ).toBe(200);
  });

  it('is in notifications once it has a certificate, unless another one was chosen', async () => {
    const ui = (await twoHosts()).world.ui!;
    expect(linksOf(null, 'web1:8379', ui).base).toBe(ui.url);
    expect(linksOf(null, 'web1:8379', { ...ui, certificate: null }).base).toBe('http://web1:8379');
    expect(linksOf('https://own.test', 'web1:8379', ui).base).toBe('https://own.test');
  });
});

describe('a login link', () => {
  it('works once, also on two hosts at the same time', async () => {
    const { a, b } = await twoHosts();
    const code = await a.link('ann');
    expect((await b.redeem(code.replace('ann', 'bob'))).status).toBe(401);
    const replies = await Promise.all([b, b, a].map(({ redeem }) => redeem(code)));
    expect(replies.map(({ status }) => status).sort()).toEqual([200, 401, 401]);
    expect(await a.nameOf(replies.find(({ cookie }) => cookie).cookie)).toBe('ann');
  });

  it('ends with its time, with all sessions, and with the token', async () => {
    const { a, b, world, change } = await twoHosts();
    for (const end of [
      () => change({ aheadMs: linkMs.usual }),
      () => b.as('ann', '/v1/sessions/end', {}),
      () => change({ people: world.people.map((each) => ({ ...each, digest: 'new' })) }),
    ]) {
      const code = await a.link('ann');
      await end();
      expect((await b.redeem(code)).status).toBe(401);
    }
  });

  it('ends with the administrator who has issued it', async () => {
    const { a, world, change } = await twoHosts();
    const { url } = await a.as('bob', '/v1/sessions/links', { name: 'ann' });
    change({ people: world.people.slice(0, 1) });
    expect((await a.redeem(url.split('#link=')[1])).status).toBe(401);
  });

  it('stays valid if its host does not answer', async () => {
    const { a, b, change } = await twoHosts();
    const code = await a.link('ann');
    change({ isCut: true });
    expect([(await b.redeem(code)).status, (await a.redeem(code)).status]).toEqual([503, 200]);
  });

  it('gives nobody more rights or more time', async () => {
    const { a } = await twoHosts();
    const path = '/v1/sessions/links';
    expect((await a.send(path, {}, { name: 'bob' })).status).toBe(401);
    expect((await a.as('ann', path, { name: 'bob' })).status).toBe(403);
    expect((await a.as('namesake', path, {})).status).toBe(409);
    expect((await a.as('ann', path, { validMs: linkMs.max + 1 })).status).toBe(400);
    expect((await a.send(path, { ...published, cookie: await a.logIn('bob') }, {})).status).toBe(403);
    expect((await a.as('root', path, { name: 'ann' })).name).toBe('ann');
  });
});

describe('sessions', () => {
  it('are listed for their person and for administrators, until the person is removed', async () => {
    const { a, b, world, change } = await twoHosts();
    const cookie = await a.logIn('ann');
    await b.logIn('bob');
    await untilPasses(async () => expect((await b.as('bob', '/v1/sessions?all')).sessions).toHaveLength(2));
    expect((await b.send('/v1/sessions?all', { ...published, cookie })).sessions).toMatchObject([
      { name: 'ann', address: '203.0.113.7', isCurrent: true },
    ]);
    expect((await b.as('namesake', '/v1/sessions/end', {})).status).toBe(409);
    expect((await b.as('ann', '/v1/sessions?name=bob')).status).toBe(403);
    expect((await b.as('ann', '/v1/sessions/end', { name: 'bob' })).status).toBe(403);
    change({ people: world.people.slice(1) });
    expect([await b.nameOf(cookie), (await b.as('bob', '/v1/sessions?all')).sessions.length]).toEqual([undefined, 1]);
  });

  it('end on all hosts at a logout, with their WebSockets', async () => {
    const { a, b } = await twoHosts();
    const cookie = await a.logIn('ann');
    await WebSocket(`ws://127.0.0.1:${b.server.port}/v1/live`, { ...published, cookie });
    await a.send('/v1/logout', { ...published, cookie }, {});
    await untilPasses(async () => expect([await b.nameOf(cookie), b.server.streamClients()]).toEqual([undefined, 0]));
  });

  it('stay ended when a host that has missed the end stores a later login', async () => {
    const { a, b, change } = await twoHosts();
    const lost = await a.logIn('ann');
    const [{ id }] = (await a.as('ann', '/v1/sessions')).sessions;
    change({ isCut: true });
    expect(await a.as('bob', '/v1/sessions/end', { id })).toMatchObject({ name: 'ann', count: 1, untold: ['b'] });
    change({ aheadMs: 1_000 });
    await untilPasses(() => expect(Date.now().toString(36)).not.toBe(id));
    const later = await b.logIn('ann');
    change({ isCut: false });
    await untilPasses(async () => expect(await b.nameOf(lost)).toBeUndefined());
    expect([await a.nameOf(lost), await a.nameOf(later)]).toEqual([undefined, 'ann']);
  });

  it('can begin after a host whose clock is ahead has ended all', async () => {
    const { a, b, change } = await twoHosts();
    const before = await b.logIn('ann');
    change({ aheadMs: 60_000 });
    await a.as('ann', '/v1/sessions/end', {});
    expect([await b.nameOf(before), await b.nameOf(await b.logIn('ann'))]).toEqual([undefined, 'ann']);
  });
});

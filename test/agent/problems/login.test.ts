import { describe, expect, it } from 'vitest';
import { proxyFindings } from '../../../src/agent/problems/proxies.ts';
import { proxiesText } from '../../../src/apps/router/proxies.ts';
import { loginFindings } from '../../../src/features/access/problems.ts';

describe('an app with a login', () => {
  function messagesOf({ spec = {}, app = {}, ui = 'ui.test' as string | null, bare = '', trusted = [] as string[] }) {
    const r1 = { router: { login: 'team' }, tls: 'auto', routes: [{ domain: 'shop.test', path: '/' }], ...spec };
    const state = {
      apps: { shop: { name: 'shop', release: 1, specs: { r1 }, ...app } },
      hosts: { web1: { proxies: proxiesText(trusted) } },
      ...(ui && { ui: { domain: ui } }),
    };
    const certificates = (domains: string[]) =>
      domains.map((domain) => ({ domain, notAfter: domain === bare ? null : 1 }));
    return loginFindings({ apps: { state, certificates } as never }).map(({ message }) => message);
  }

  it.each([
    [{ ui: null }, 'the web UI is not published'],
    [{ bare: 'ui.test' }, 'the web UI at ui.test has no certificate'],
    [{ bare: 'shop.test' }, 'at shop.test without a certificate'],
    [{ spec: { tls: 'off' } }, 'the routers trust no proxy'],
    [{ spec: { routes: [{ path: '/' }] } }, 'it has no domain'],
  ])('is reported with %j', (changes, text) => expect(messagesOf(changes)).toEqual([expect.stringContaining(text)]));

  it.each([
    {},
    { spec: { tls: 'off' }, trusted: ['10.0.0.2'] },
    { ui: null, spec: { router: {} } },
    { ui: null, app: { halt: {} } },
  ])('is not reported with %j', (changes) => expect(messagesOf(changes)).toEqual([]));
});

it('reports routers that trust different proxies', () => {
  const messagesOf = (...lists: (string[] | undefined)[]) => {
    const hosts = Object.fromEntries(lists.map((list, at) => [`web${at + 1}`, { proxies: list && proxiesText(list) }]));
    return proxyFindings({ apps: { state: { hosts } } as never }).map(({ message }) => message);
  };
  const many = ['::1', '::2', '::3', '::4'];
  expect(messagesOf(many, many.toReversed(), undefined)).toEqual([]);
  expect(messagesOf(many, many.with(3, '::5'))).toHaveLength(1);
  expect(messagesOf(['::1'], [], ['::1'])).toEqual([expect.stringContaining('(web1, web3: ::1; web2: none)')]);
});

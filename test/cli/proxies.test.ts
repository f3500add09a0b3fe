// The options of setup for proxies, and what doctor concludes from a request through them.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Command } from 'commander';
import { describe, expect, it, onTestFinished } from 'vitest';
import { choicesIn } from '../../src/apps/setup/choices.ts';
import { isCloudflareList, shippedList } from '../../src/apps/setup/cloudflare.ts';
import { proxyFindings, type Visit } from '../../src/cli/host/doctor/proxy-findings.ts';
import { withAppOptions } from '../../src/cli/host/setup/app-options.ts';
import { checkProxies, mergeChoices, routerSettingsOf } from '../../src/cli/host/setup/apps.ts';
import { fetchCloudflareList } from '../../src/cli/host/setup/refresh-cloudflare.ts';
import { suitsBuiltIn } from '../../src/features/ingress/dns/credentials.ts';

function settingsOf(words: string, earlier = {}) {
  const command = withAppOptions(new Command().exitOverride().configureOutput({ writeErr() {} }));
  const given = choicesIn(command.parse(words.split(' '), { from: 'user' }).opts());
  const choices = mergeChoices(given, choicesIn(earlier));
  checkProxies(choices, given);
  return routerSettingsOf('nginx', choices);
}

describe('setup', () => {
  it('gives the router the newest list of Cloudflare', () => {
    const trustedBy = (date: string) =>
      settingsOf('--trusted-proxy ::1,cloudflare', { cloudflareList: { date, networks: ['104.16.0.0/13'] } })
        .trusted_proxies;
    expect(isCloudflareList(shippedList)).toBe(true);
    expect(trustedBy('2099-01-01')).toEqual(['::1', '104.16.0.0/13']);
    expect(trustedBy('2020-01-01')).toEqual(['::1', ...shippedList.networks]);
  });

  it('keeps the ports of the PROXY protocol until they are switched off', () => {
    const earlier = { trustedProxy: ['10.0.0.2'], proxyProtocol: [8080, 8443] };
    expect(settingsOf('--http 81', earlier).proxy_protocol).toEqual({ http: 8080, https: 8443 });
    expect(settingsOf('--proxy-protocol none', earlier)).not.toHaveProperty('proxy_protocol');
  });

  it('takes the ports of the PROXY protocol from the cluster only on a new host', () => {
    const cluster = { trustedProxy: ['10.0.0.2'], proxyProtocol: [8080, 8443] };
    expect(mergeChoices({}, null, cluster).proxyProtocol).toEqual([8080, 8443]);
    expect(mergeChoices({}, { trustedProxy: [] }, cluster).proxyProtocol).toEqual([]);
  });

  it.each([
    ['--proxy-protocol 8080', 'two ports, such as'],
    ['--proxy-protocol 8080,x', 'two ports, such as'],
    ['--proxy-protocol 80,443', 'two ports of its own'],
    ['--proxy-protocol 8080,8080', 'two ports of its own'],
    ['--proxy-protocol 8080,8443', 'in --trusted-proxy'],
    ['--trusted-proxy fastly', 'or "cloudflare"'],
  ])('refuses %s', (words, message) => expect(() => settingsOf(words)).toThrow(message));

  it('refuses a refresh without trust in Cloudflare', () => {
    const given = { cloudflareList: shippedList };
    expect(() => checkProxies(mergeChoices(given, null), given)).toThrow('needs --trusted-proxy cloudflare');
  });
});

describe('a refresh', () => {
  async function fetched(status: number, body: string) {
    const server = createServer(({ url }, reply) => reply.writeHead(url === '/ips' ? status : 404).end(body));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return fetchCloudflareList(new Date('2030-02-03'), `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  }
  const answer = (...ipv4_cidrs: unknown[]): string =>
    JSON.stringify({ success: true, result: { ipv4_cidrs, ipv6_cidrs: ['2606:4700::/32'] } });

  it('takes the networks of both families', async () => {
    expect(await fetched(200, answer('104.16.0.0/13'))).toEqual({
      date: '2030-02-03',
      networks: ['104.16.0.0/13', '2606:4700::/32'],
    });
  });

  it.each([
    [503, '', 'status 503'],
    [200, '<html>', 'lacks the networks'],
    [200, answer(), 'lacks the networks'],
    [200, answer('128.0.0.0/1'), '"128.0.0.0/1" cannot be'],
    [200, answer('10.0.0.0/16'), '"10.0.0.0/16" cannot be'],
    [200, answer('104.16.0.0/13;'), 'cannot be'],
    [200, answer(null), 'null cannot be'],
  ])('refuses the answer %s %s', (status, body, message) => expect(fetched(status, body)).rejects.toThrow(message));
});

describe('doctor', () => {
  const [own, edge] = ['203.0.113.1', '172.70.1.1'];
  const direct: Visit = {
    ...{ domain: 'shop.test', address: '198.51.100.1', client: own, claimed: null },
    ...{ isHttps: true, seemsHttps: true, redirects: true, isViaCloudflare: false, isSenderTrusted: false },
  };
  const fixesOf = (seen: Partial<Visit>, ...trusted: string[]) =>
    proxyFindings([{ ...direct, ...seen }], { own: [own], trusted, edge: shippedList.networks }).map(({ fix }) => fix);

  it('accepts a direct request, one through a trusted proxy, and one from behind a NAT', () => {
    for (const seen of [{}, { claimed: own, isSenderTrusted: true }, { client: '192.0.2.77' }])
      expect(fixesOf(seen)).toEqual([]);
  });

  it('advises the list of Cloudflare, and keeps the other proxies', () => {
    expect(fixesOf({ client: edge, claimed: own, isSenderTrusted: true }, '10.0.0.2')).toEqual([
      'on each router: stellwerk setup --trusted-proxy 10.0.0.2,cloudflare',
    ]);
  });

  it('advises a refresh if Cloudflare connects from an unknown address', () => {
    expect(fixesOf({ client: '192.0.2.5', claimed: own, isViaCloudflare: true }, 'cloudflare')).toEqual([
      expect.stringContaining('stellwerk setup --refresh-cloudflare'),
    ]);
  });

  it('fails for a redirect loop, but not for one that depends on the app', () => {
    const facts = { own: [own], trusted: [], edge: [] };
    const required = (redirects: boolean) =>
      proxyFindings([{ ...direct, seemsHttps: false, redirects }], facts)[0]?.required;
    expect([required(true), required(false)]).toEqual([true, undefined]);
  });

  it('notices an untrusted proxy on the host itself', () => {
    expect(fixesOf({ claimed: own })).toEqual([expect.stringContaining(`--trusted-proxy ${own}`)]);
  });
});

it('acme dns leaves the credentials that only lego knows to lego', () => {
  expect(suitsBuiltIn('cloudflare', { CF_DNS_API_TOKEN: 'a' })).toBe(true);
  expect(suitsBuiltIn('cloudflare', { CF_API_EMAIL: 'a', CF_API_KEY: 'b' })).toBe(false);
  expect(suitsBuiltIn('rfc2136', { RFC2136_NAMESERVER: 'ns' })).toBe(false);
  const key = { RFC2136_NAMESERVER: 'ns', RFC2136_TSIG_KEY: 'a', RFC2136_TSIG_SECRET: 'b' };
  expect(suitsBuiltIn('rfc2136', key)).toBe(false);
  expect(suitsBuiltIn('rfc2136', { ...key, RFC2136_TSIG_ALGORITHM: 'hmac-sha1.' })).toBe(true);
  expect(suitsBuiltIn('cloudflare', { CF_DNS_API_TOKEN: 'a', LEGO_DISABLE_CNAME_SUPPORT: 'true' })).toBe(false);
  expect(suitsBuiltIn('route53', { CF_DNS_API_TOKEN: 'a' })).toBe(false);
});

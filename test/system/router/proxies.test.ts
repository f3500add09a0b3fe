// The router behind HAProxy and a second nginx, which takes the place of a CDN.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RouterOptions } from '../../../src/apps/model/router-options.ts';
import type { Site } from '../../../src/apps/model/sites.ts';
import { requestLogOf } from '../../../src/apps/router/layout.ts';
import { shippedList } from '../../../src/apps/setup/cloudflare.ts';
import { proxyFindings } from '../../../src/cli/host/doctor/proxy-findings.ts';
import { visit } from '../../../src/cli/host/doctor/visit.ts';
import { mergeChoices, routerSettingsOf } from '../../../src/cli/host/setup/apps.ts';
import { accountOf } from '../../../src/features/certificates/agent/account.ts';
import { whyNotOurs } from '../../../src/features/certificates/agent/self-check.ts';
import { shortRequest } from '../../../src/http/short-request.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { freePorts } from '../../support/free-port.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';
import { clusterKey } from './agents.ts';
import { balancer, cdn, startProxies } from './front-proxies.ts';
import { addresses, alone, type RouterHost, routerHost, routerObstacle } from './router-host.ts';

const obstacle = routerObstacle ?? missingPrograms('haproxy', 'nginx', 'openssl');
const [door = 0, proxyHttp = 0, proxyHttps = 0, closedPort = 0] = await freePorts(4);
const [visitor, office] = ['127.0.0.41', '127.0.0.42'];
const limits = { bodyBytes: 1_000, timeMs: 30_000 };
const site = (app: string, router: RouterOptions = {}): Site => ({
  tls: 'off',
  locations: { '/': { app, process: 'web', door, limits, router } },
});
const sites = {
  'plain.test': site('plain'),
  'secure.test': { ...site('secure'), tls: 'own' } as const,
  'office.test': site('office', { allow: [office] }),
  'slow.test': site('slow', { rateLimit: { requests: 1, per: 'min' } }),
};
const program = createServer(({ headers }, answer) => answer.end(JSON.stringify(headers)));

let host: RouterHost;
let front: Awaited<ReturnType<typeof startProxies>>;
let current = '';

/** Returns when nginx has a configuration with these options. */
async function setUp(trustedProxy: readonly string[], proxyProtocol = [proxyHttp, proxyHttps]): Promise<void> {
  if (current === JSON.stringify([trustedProxy, proxyProtocol])) return;
  current = JSON.stringify([trustedProxy, proxyProtocol]);
  const choices = mergeChoices({ http: host.http, https: host.https, trustedProxy, proxyProtocol }, null);
  await host.setUp(routerSettingsOf(host.settings.router?.nginx ?? '', choices));
  // A new domain shows when the configuration is in use.
  await host.serve({ sites: { ...sites, [`at-${Date.now()}.test`]: site('plain') } });
}

function ask(port: number, url: string, localAddress = visitor, headers: Record<string, string> = {}) {
  const { protocol, hostname, pathname } = new URL(url);
  return shortRequest(`${protocol}//127.0.0.1:${port}${pathname}`, {
    ...{ localAddress, servername: hostname, rejectUnauthorized: false, timeoutMs: 30_000 },
    headers: { host: hostname, ...headers },
  });
}

async function forwardedFor(port: number, from: string, claimed?: string, url = 'http://plain.test/'): Promise<string> {
  const { text } = await ask(port, url, from, claimed === undefined ? {} : { 'x-forwarded-for': claimed });
  return JSON.parse(text)['x-forwarded-for'];
}

async function clientOf(port: number, from: string, claimed?: string, origin = 'http://plain.test'): Promise<string> {
  const headers = claimed === undefined ? {} : { 'x-forwarded-for': claimed };
  return JSON.parse((await ask(port, `${origin}/.well-known/stellwerk/visitor`, from, headers)).text).client;
}

async function statusAfter(line: string, localAddress: string): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port: proxyHttp, localAddress });
  socket.write(`${line}\r\nGET / HTTP/1.0\r\nHost: office.test\r\nX-Forwarded-For: ${office}\r\n\r\n`);
  return Number((await textOf(socket)).split(' ')[1]);
}

async function doctor(domain: string, ports: { http?: number; https?: number }, trusted: readonly string[]) {
  const destination = { domain, name: domain, addresses: ['127.0.0.1'], version: undefined };
  const seen = await visit({ ...destination, ports: { http: closedPort, https: closedPort, ...ports } });
  if (seen === null) throw new Error('the router has not answered');
  return proxyFindings([seen], { own: ['127.0.0.1'], trusted, edge: shippedList.networks });
}

describe.skipIf(skipped(obstacle === null, 'the router behind proxies', obstacle ?? ''))('behind proxies', () => {
  beforeAll(async () => {
    await once(program.listen(door, addresses.first), 'listening');
    host = await routerHost({ ...alone(), keys: [clusterKey] });
    const { certificate, key } = selfSigned('DNS:secure.test');
    host.certify('secure.test', certificate + key);
    await host.serve({ sites });
    front = await startProxies(host.tree.dir, { ...host, proxyHttp, proxyHttps }, certificate + key);
  });
  afterAll(async () => {
    front?.stop();
    program.close();
    await host?.stop();
  });

  describe('that are trusted', () => {
    beforeAll(() => setUp([balancer, cdn, 'cloudflare']));

    it('the router and the log get the client, and the app the whole header', async () => {
      expect(await clientOf(front.http, visitor, office)).toBe(visitor);
      expect(await clientOf(front.cdnToHttp, visitor, `${office}, ${cdn}`)).toBe(visitor);
      expect(await forwardedFor(front.cdnToHttp, visitor, office)).toBe(`${office}, ${visitor}, ${cdn}, ${balancer}`);
      expect(await forwardedFor(host.http, balancer)).toBe(balancer);
      expect(await forwardedFor(host.http, visitor, office)).toBe(visitor);
      await ask(front.cdnToHttp, 'http://plain.test/logged');
      const log = (): string => readFileSync(requestLogOf(host.settings, 'plain'), 'utf8');
      await until(() => log().includes(` ${visitor} plain.test "GET /logged`), log);
    });

    it('the PROXY protocol names the client, also with TLS and behind a CDN', async () => {
      expect(await forwardedFor(front.v1, visitor, office)).toBe(visitor);
      expect(await forwardedFor(front.v2Tls, visitor, office, 'https://secure.test/')).toBe(visitor);
      expect(await clientOf(front.cdnToV1, visitor, office)).toBe(visitor);
      const claims = { 'x-forwarded-proto': 'https', 'x-request-id': 'mine' };
      const seen = JSON.parse((await ask(front.v1, 'http://plain.test/', visitor, claims)).text);
      expect([seen['x-forwarded-proto'], seen['x-request-id']]).toEqual(['http', expect.not.stringMatching('mine')]);
      expect((await ask(front.v1, 'http://secure.test/')).status).toBe(308);
      await expect(ask(front.v2Tls, 'https://plain.test/')).rejects.toThrow();
    });

    it('the PROXY protocol has no effect from another address, or on the usual port', async () => {
      const line = `PROXY TCP4 ${office} 127.0.0.1 1234 80`;
      expect([await statusAfter(line, balancer), await statusAfter(line, visitor)]).toEqual([200, 403]);
      expect(await statusAfter('PROXY UNKNOWN', balancer)).toBe(403);
      expect((await ask(host.http, 'http://plain.test/.well-known/stellwerk/ready')).status).toBe(200);
    });

    it('the self-check of certificates passes through the balancer, and beside it', async () => {
      const check = { thumbprint: accountOf(clusterKey).thumbprint, hosts: [], resolve: async () => ['127.0.0.1'] };
      for (const port of [front.v1, host.http]) expect(await whyNotOurs('secure.test', { ...check, port })).toBeNull();
    });

    it('allow and rate-limit see each client', async () => {
      for (const [at, port] of [front.http, front.v1, front.cdnToHttp, front.cdnToV1].entries()) {
        const statusOf = async (name: string, from: string, claimed: string) =>
          (await ask(port, `http://${name}.test/`, from, { 'x-forwarded-for': claimed })).status;
        expect([await statusOf('office', office, visitor), await statusOf('office', visitor, office)]).toEqual([
          200, 403,
        ]);
        const from = `127.0.1.${at + 1}`;
        expect([await statusOf('slow', from, '192.0.2.1'), await statusOf('slow', from, '192.0.2.2')]).toEqual([
          200, 429,
        ]);
      }
      const statusOf = async (client: string) =>
        (await ask(host.http, 'http://slow.test/', balancer, { 'x-forwarded-for': client })).status;
      expect([await statusOf('2001:db8:7::1'), await statusOf('2001:db8:7::2:2')]).toEqual([200, 429]);
    });

    it.each([
      ['192.0.2.9, 192.0.2.1,172.70.1.1', '192.0.2.1'],
      ['2001:db8::1, 2606:4700::1', '2001:db8::1'],
      ['192.0.2.9, 2a06:98c0:3600::103, 172.70.1.1', '2a06:98c0:3600::103'],
      ['192.0.2.1:4711, [2606:4700::1]:443', '192.0.2.1'],
      ['192.0.2.9, unknown, 172.70.1.1', '172.70.1.1'],
      ['192.0.2.9, 999.1.1.1', balancer],
      [`192.0.2.1${', 172.70.1.1'.repeat(4)}`, '192.0.2.1'],
      [`192.0.2.1${', 172.70.1.1'.repeat(5)}`, '172.70.1.1'],
    ])('the header %s is read from its end', async (header, client) => {
      expect(await clientOf(host.http, balancer, header)).toBe(client);
    });

    it('doctor finds nothing', async () => {
      for (const https of [front.cdnTls, front.v2Tls, host.https])
        expect(await doctor('secure.test', { https }, [balancer, cdn])).toEqual([]);
      expect(await doctor('plain.test', { http: front.cdnToV1 }, [balancer, cdn])).toEqual([]);
    });

    it('doctor recognises a redirect loop', async () => {
      const { status, headers } = await ask(front.silentTls, 'https://secure.test/');
      expect([status, headers.location]).toEqual([308, `https://secure.test:${host.https}/`]);
      expect(await doctor('secure.test', { https: front.silentTls }, [balancer])).toMatchObject([
        { feature: 'proxyScheme', available: false, detail: expect.stringContaining('visitors get a redirect loop') },
      ]);
      expect(await doctor('plain.test', { https: front.silentTls }, [balancer])).toMatchObject([
        { feature: 'proxyScheme', detail: expect.stringContaining('an app that insists on https') },
      ]);
    });

    it('doctor recognises a balancer that names no client', async () => {
      expect(await doctor('secure.test', { https: front.tcpTls }, [balancer])).toMatchObject([
        { feature: 'clientAddress', fix: expect.stringContaining(`--trusted-proxy ${balancer} --proxy-protocol`) },
      ]);
    });
  });

  it('doctor names each proxy that is not trusted, until its advice has helped', async () => {
    const trusted: string[] = [];
    for (const next of [balancer, cdn]) {
      await setUp(trusted, []);
      const findings = await doctor('secure.test', { https: front.cdnTls }, trusted);
      trusted.push(next);
      expect(findings).toMatchObject([
        { feature: 'clientAddress', fix: expect.stringMatching(`stellwerk setup --trusted-proxy ${trusted.join()}$`) },
      ]);
    }
    await setUp(trusted, []);
    expect(await doctor('secure.test', { https: front.cdnTls }, trusted)).toEqual([]);
    await expect(ask(proxyHttp, 'http://plain.test/')).rejects.toThrow('ECONNREFUSED');
  });

  it.each(['0.0.0.0/0', '127.0.0.0/24'])(
    'trust in %s, which has visitors, covers only the last proxy',
    async (network) => {
      await setUp([network]);
      expect(await clientOf(front.http, visitor, office)).toBe(visitor);
      expect(await forwardedFor(front.v1, visitor, office)).toBe(visitor);
    },
  );
});

// The server follows Cloudflare's description of its API. These tests have not run against the service.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cloudflareZones } from '../../../src/features/ingress/dns/cloudflare.ts';
import { changeOf } from '../../../src/features/ingress/dns/plan.ts';

const record = (id: string, name: string, type: string, content: string, more = {}) => ({
  id,
  name,
  type,
  content,
  ttl: 1,
  ...more,
});
const records = [
  record('a', 'example.com', 'A', '192.0.2.1'),
  record('b', 'example.com', 'A', '192.0.2.2'),
  record('c', 'example.com', 'MX', 'mail.example.com'),
  record('d', '*.cdn.example.com', 'A', '192.0.2.1', { proxied: true }),
  record('f', '_acme-challenge.example.com', 'TXT', '"quoted"'),
  record('g', '_acme-challenge.example.com', 'TXT', 'bare'),
  record('h', 'odd.example.com', 'A', '192.0.2.1', { ttl: 'auto' }),
  record('e', 'www.example.com', 'CNAME', 'example.com'),
];
const changes: unknown[] = [];
const server = createServer(async (request, reply) => {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://server');
  const answer = (result: unknown) => reply.end(JSON.stringify({ success: true, errors: [], result }));
  if (request.headers.authorization !== 'Bearer token')
    return reply
      .writeHead(403)
      .end('{"success":false,"errors":[{"code":9109,"message":"Invalid access token"}],"result":null}');
  if (pathname === '/zones') return answer(searchParams.get('name') === 'example.com' ? [{ id: 'z' }] : []);
  if (request.method === 'GET') return answer(records.filter(({ name }) => name === searchParams.get('name.exact')));
  changes.push([request.method, pathname, JSON.parse((await text(request)) || 'null')]);
  return answer({ id: 'x' });
});
const zonesOf = (token = 'token') =>
  cloudflareZones({
    CF_DNS_API_TOKEN: token,
    CLOUDFLARE_BASE_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  });

async function lead(name: string, ...serving: string[]) {
  const [zones, owned] = [zonesOf(), new Map(['192.0.2.1', '192.0.2.2', '2001:db8::3'].map((ip) => [ip, true]))];
  await zones.write(name, changeOf(await zones.read(name), { choice: { serving, undecided: [] }, owned, ttl: 60 }));
  return changes.splice(0);
}

beforeAll(() => once(server.listen(0, '127.0.0.1'), 'listening'));
afterAll(() => void server.close());

it('adds before it deletes, and sets the TTL of what stays', async () => {
  const name = 'example.com';
  expect(await lead(name, '192.0.2.2', '2001:db8::3')).toEqual([
    ['POST', '/zones/z/dns_records', { name, type: 'AAAA', content: '2001:db8::3', ttl: 60, proxied: false }],
    ['DELETE', '/zones/z/dns_records/a', null],
    ['PATCH', '/zones/z/dns_records/b', { name, type: 'A', content: '192.0.2.2', ttl: 60 }],
  ]);
});

it('keeps a proxied name behind the proxy', async () => {
  const name = '*.cdn.example.com';
  expect(await lead(name, '192.0.2.1', '192.0.2.2')).toEqual([
    ['POST', '/zones/z/dns_records', { name, type: 'A', content: '192.0.2.2', ttl: 1, proxied: true }],
  ]);
});

it('adds the value of a challenge once, and removes no other', async () => {
  const [zones, name] = [zonesOf(), '_acme-challenge.example.com'];
  for (const value of ['new', 'quoted', 'bare']) await zones.addText(name, value);
  for (const value of ['quoted', 'absent']) await zones.removeText(name, value);
  expect(changes.splice(0)).toEqual([
    ['POST', '/zones/z/dns_records', { name, type: 'TXT', content: '"new"', ttl: 60 }],
    ['DELETE', '/zones/z/dns_records/f', null],
  ]);
});

it('names what is wrong', async () => {
  await expect(zonesOf('other').read('example.com')).rejects.toThrow('status 403: Invalid access token (9109)');
  await expect(zonesOf().read('example.org')).rejects.toThrow('no zone for example.org');
  await expect(zonesOf().read('www.example.com')).rejects.toThrow('is an alias');
  await expect(zonesOf().read('odd.example.com')).rejects.toThrow('the answer is invalid: 0.ttl');
});

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { sealCredentials } from '../../../src/apps/model/credentials.ts';
import { outageWatch } from '../../../src/features/access/model/outage.ts';
import { providerFindings } from '../../../src/features/access/problems.ts';
import { loginCredentials } from '../../../src/features/access/provider/api.ts';
import { providerRoutes } from '../../../src/features/access/provider/routes.ts';
import { generateKey, privateKeyText } from '../../../src/ssh/private-key.ts';
import { publicKeyLine } from '../../../src/ssh/public-key.ts';
import { scratchFolder } from '../../support/scratch.ts';

it('reports a provider that a login could not reach, and does not blame the visitor', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { dir, remove } = scratchFolder('provider-', 'disk');
  onTestFinished(() => {
    server.close();
    remove();
  });
  const [key, keyFile] = [generateKey(), join(dir, 'secrets.key')];
  writeFileSync(keyFile, privateKeyText(key), { mode: 0o600 });
  const issuer = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const sealed = sealCredentials(loginCredentials, 'secret', publicKeyLine(key.publicKey));
  const provider = { issuer, clientId: 'c', groupsClaim: 'groups', sealed, method: 'basic', since: 1 };
  const outages = outageWatch(() => provider, Date.now);
  const logIn = providerRoutes({
    ...{ keyFile, outages, nowMs: Date.now, records: { get: () => provider } },
    ...{ ui: () => ({ url: 'https://ui.test' }), peers: { self: { hostname: 'web1' } } },
  } as never).find(({ method, path }) => method === 'POST' && path === '/v1/login/provider');
  expect(providerFindings({ providerOutage: outages.current() })).toEqual([]);
  const request = { browser: { isPublished: true }, remoteAddress: '192.0.2.1', body: { secret: 's', query: '' } };
  for (let attempt = 0; attempt < 30; attempt++)
    expect(await logIn?.handle(request as never)).toMatchObject({ status: 503 });
  expect(providerFindings({ providerOutage: outages.current() })).toMatchObject([
    { kind: 'login-provider-unreachable', message: expect.stringContaining(issuer) },
  ]);
});

it('ends an outage with a success of the same step, with another provider, or after an hour', () => {
  let [nowMs, issuer] = [0, 'a'];
  const outages = outageWatch(
    () => ({ issuer }),
    () => nowMs,
  );
  const lastsAfter = (event: () => unknown): boolean => {
    outages.note(issuer, 'claims', 'ECONNREFUSED');
    event();
    return outages.current() !== null;
  };
  expect(lastsAfter(() => outages.note(issuer, 'metadata', null))).toBe(true);
  expect(lastsAfter(() => outages.note(issuer, 'claims', null))).toBe(false);
  expect(lastsAfter(() => (issuer = 'b'))).toBe(false);
  expect(lastsAfter(() => (nowMs += 3_600_000))).toBe(false);
});

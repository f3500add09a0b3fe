import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Records } from '../../../../src/apps/model/records.ts';
import { newAppKeys } from '../../../../src/apps/setup/keys.ts';
import type { Json } from '../../../../src/base/json.ts';
import { replaceFile } from '../../../../src/base/replace-file.ts';
import { startCertificates } from '../../../../src/features/certificates/agent.ts';
import { readCatalog } from '../../../../src/features/certificates/catalog.ts';
import { ownCredentials, storeCredentials } from '../../../../src/features/sites/standby/credentials.ts';
import { selfSigned } from '../../../apps/self-signed.ts';
import { missingPrograms, skipped } from '../../../support/skipped.ts';

const [wildcard, shop, wiki] = ['*.example.com', 'shop.example.com', 'wiki.example.com'];

/** The certificates of a site with one host. `owners` has the app of each domain. */
function siteWith(owners: Record<string, string>) {
  const state = mkdtempSync(join(tmpdir(), 'certificates-'));
  const [values, listeners] = [new Map<string, Json>(), new Set<() => void>()];
  const set: Records['set'] = async (changes) => {
    for (const [key, value] of Object.entries(changes)) values.set(key, value);
    for (const listener of listeners) listener();
  };
  const records: Records = {
    ...{ set, setWithoutMajority: set, isComplete: () => true },
    all: (kind) =>
      new Map(
        [...values].flatMap(([key, value]) =>
          key.startsWith(`${kind}/`) && value !== null ? [[key.slice(kind.length + 1), value] as const] : [],
        ),
      ),
    onChange: (listener) => listeners.add(listener) && (() => listeners.delete(listener)),
  };
  const peers = { self: { id: 'h1' }, members: () => [], leadership: () => ({ role: 'leader' }) };
  const options = { records, peers, keys: [], settings: () => ({ state }), rerender() {}, log() {} };
  const all = startCertificates(options as never, () => false);
  onTestFinished(() => {
    all.stop();
    rmSync(state, { recursive: true });
  });
  const domains = Object.keys(owners);
  all.want(
    domains.map((domain) => ({ domain, tls: 'auto' })),
    [],
    (app) => domains.filter((domain) => owners[domain] === app),
  );
  const sites = Object.entries(owners).map(([domain, app]) => [
    domain,
    { locations: { '/': { app } }, standby: app === 'shop' },
  ]);
  const secretsKeyFile = join(state, 'key');
  replaceFile(secretsKeyFile, newAppKeys().secrets, { mode: 0o600, durable: false });
  const sources = {
    records,
    secretsKeyFile,
    certificates: all.exchange,
    role: () => ({ sites: Object.fromEntries(sites) }) as never,
  };
  const post = (body: object) => all.routes.find(({ method }) => method === 'POST')?.handle({ body } as never);
  return {
    sources,
    async add(domain: string) {
      const { certificate, key } = selfSigned(`DNS:${domain}`);
      await post({ domain, certificate, key });
      return certificate + key;
    },
    remove: (domain: string) => post({ domain, remove: true }),
    served: (domain: string) => all.exchange.read(all.exchange.chosen([domain])[0]?.digest ?? '') || null,
  };
}

type Site = ReturnType<typeof siteWith>;
const send = (from: Site, to: Site) => storeCredentials(to.sources, 'shop', ownCredentials(from.sources, 'shop'));
const pair = () => [siteWith({ [shop]: 'shop' }), siteWith({ [shop]: 'shop' })] as const;

const missing = missingPrograms('openssl');
describe.skipIf(skipped(missing === null, 'adopted certificates', missing ?? ''))(
  'a certificate of the other site',
  () => {
    it('serves no other app, and changes no certificate of this site', async () => {
      const owners = { [wildcard]: 'shop', [wiki]: 'wiki' };
      const [fra, ams] = [siteWith({ [wildcard]: 'shop' }), siteWith(owners)];
      const theirs = await fra.add(wildcard);
      await send(fra, ams);
      expect([wildcard, wiki].map(ams.served)).toEqual([theirs, null]);
      // Version 0.3.0 reads only these.
      expect(readCatalog(ams.sources.records)).toEqual({ own: new Map(), acme: new Map() });
      owners[wildcard] = 'wiki';
      expect(ams.served(wildcard)).toBeNull();
      owners[wildcard] = 'shop';
      const own = await ams.add(wildcard);
      await fra.add(wildcard);
      await send(fra, ams);
      expect(ams.served(wiki)).toBe(own);
    });

    it('gives way to an ordered successor, and ends when that site has none', async () => {
      const [fra, ams] = pair();
      await fra.add(shop);
      await send(fra, ams);
      const { certificate, key } = selfSigned(`DNS:${shop}`);
      for (const pem of [certificate + key, null]) {
        const certificates = [{ domain: shop, source: 'acme', pem }] as const;
        await storeCredentials(ams.sources, 'shop', { digest: '', secrets: {}, certificates });
        expect(ams.served(shop)).toBe(certificate + key);
      }
      await fra.remove(shop);
      await send(fra, ams);
      expect(ams.served(shop)).toBeNull();
    });

    it('hides neither the renewal nor the removal of the wildcard from which it has come', async () => {
      const [fra, ams] = pair();
      const switchTwice = () => send(fra, ams).then(() => send(ams, fra));
      await fra.add(wildcard);
      await switchTwice();
      const renewed = await fra.add(wildcard);
      expect(fra.served(shop)).toBe(renewed);
      await switchTwice();
      await fra.remove(wildcard);
      expect(fra.served(shop)).toBeNull();
    });
  },
);

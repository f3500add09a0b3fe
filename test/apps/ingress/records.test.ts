import { expect, it } from 'vitest';
import type { Json } from '../../../src/base/json.ts';
import { providerOf, readSettings as readAcmeSettings } from '../../../src/features/certificates/settings.ts';
import { readSettings } from '../../../src/features/ingress/settings.ts';

const cloudflare = { code: 'cloudflare', names: ['shop.test'], ttl: 60, sealed: 'v2:x' };
const lent = {
  code: 'cloudflare',
  names: [],
  zones: ['shop.test'],
  resolvers: [],
  propagationMs: null,
  fromIngress: true,
};
const stored: Readonly<Record<string, Readonly<Record<string, Json>>>> = {
  'ingress-dns': { cloudflare, hook: { code: 'hook' } },
  'acme-dns': { cloudflare: lent, hook: { code: 'hook' } },
};
const records = { all: (kind: string) => new Map(Object.entries(stored[kind] ?? {})) };

it('ignores the damaged record of a provider', () => {
  expect(readSettings(records).providers).toEqual([cloudflare]);
  expect(providerOf('www.shop.test', readAcmeSettings(records).providers)).toEqual({ ...lent, sealed: 'v2:x' });
});

import { expect, it } from 'vitest';
import type { AppsState } from '../../src/apps/model/state.ts';
import { groundsOfStorage } from '../../src/apps/storage/grounds.ts';

function grounds(shop: object, kept: readonly string[] = [], hosts = {}): string {
  const apps = { shop: { name: 'shop', volumes: {}, ...shop } };
  return groundsOfStorage({ apps, hosts, serial: Math.random() } as unknown as AppsState, kept);
}

it('ignores the deployment of an app without data', () => {
  expect(grounds({ release: 2 }, ['blog/data'])).toBe(grounds({ release: 1 }, ['blog/data']));
});

it.each([
  ['a volume', { volumes: { data: 'web1' } }, []],
  ['an identity', { identities: { data: {} } }, []],
  ['an order', { orders: [{}] }, []],
  ['data in the keeper', {}, ['shop/old']],
])('follows each change of an app with %s', (_, shop, kept) => {
  expect(grounds({ ...shop, release: 2 }, kept)).not.toBe(grounds({ ...shop, release: 1 }, kept));
});

it('follows the hosts', () => {
  expect(grounds({}, [], { web2: { pool: true } })).not.toBe(grounds({}));
});

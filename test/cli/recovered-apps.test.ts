import { expect, it, vi } from 'vitest';
import { awaitApps } from '../../src/features/backups/command/host/recover-apps.ts';
import { answering } from './answering.ts';

it.each([
  ['waiting', false, 'shop runs, but cannot commit'],
  ['unprotected', true, 'shop serves'],
])('a recovery tells whether an app with %s commits serves', async (state, isServing, words) => {
  const app = { name: 'shop', release: 1, urls: [], processes: [], storage: [{ durability: { state } }] };
  const { cluster } = answering({
    '/v1/apps': { apps: [app] },
    '/v1/overview': { nodes: [{ liveness: 'alive', failedRoles: [] }] },
  });
  const say = vi.fn();
  expect(await awaitApps(cluster, 0, say)).toMatchObject({ isServing });
  expect(say.mock.calls.join()).toContain(words);
});

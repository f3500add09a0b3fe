import { afterEach, expect, it, vi } from 'vitest';
import { unappliedSecrets } from '../../src/apps/model/secret-release.ts';
import { secrets } from '../../src/cli/apps/deploy/secret.ts';
import { connectTo } from '../../src/cli/remote/connect.ts';
import { answering } from './answering.ts';

vi.mock('../../src/cli/remote/connect.ts');
vi.mock('../../src/apps/deployment/start/follow.ts', () => ({ rollOut: async () => 0 }));
vi.mock('../../src/cli/apps/deploy/secret-input.ts', () => ({ readValue: async () => 'value' }));
vi.mock('../../src/apps/deployment/build/release-secrets.ts', async (original) => ({
  ...(await original<object>()),
  seal: () => 'sealed',
}));
vi.mock('../../src/apps/deployment/send/send.ts', () => ({ signerOf: async () => [], send: async () => {} }));

afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
});

const sealed = (key: string, value: string): string => `v2:${key.repeat(8)}:nnnnnnnn:${value.repeat(8)}:AAAA`;

function shop(stored: object, release: number | null = 5) {
  const session = answering({
    '/v1/apps/shop': { release, releases: [{ number: 5, at: 100 }], updates: [] },
    '/v1/apps/shop/releases/5': { processes: {}, routes: [], secrets: { API_KEY: sealed('k', 'a') } },
    '/v1/apps/shop/plan': { refusal: null, warnings: [] },
    '/v1/apps/shop/secrets': { secrets: stored },
  });
  vi.mocked(connectTo).mockResolvedValue({ ...session.cluster, close: () => {} });
  return session;
}

function capture(stream: NodeJS.WriteStream): () => string {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true);
  return () => write.mock.calls.join();
}

it.each([
  ['the same value, set again', sealed('k', 'a'), 200, 0],
  ['a value that an earlier rollback has left behind', sealed('k', 'b'), 50, 1],
  ['the same value under a new key', sealed('l', 'b'), 50, 0],
  ['a later value under a new key', sealed('l', 'b'), 200, 1],
])('finds out whether the release lacks %s', (_, value, at, count) => {
  const release = { secrets: { API_KEY: sealed('k', 'a') } };
  expect(
    unappliedSecrets(100, release as never, { secrets: { API_KEY: { sealed: value, at } } } as never),
  ).toHaveLength(count);
});

it('a removed secret that still serves can be removed again', async () => {
  const said = capture(process.stdout);
  shop({});
  await secrets('secrets remove', { verb: 'remove', app: 'shop', name: 'API_KEY' }, {} as never);
  expect([said(), process.exitCode]).toEqual([expect.stringContaining('r5 with secret API_KEY removed'), 0]);
});

it('a secret of a stopped app is not for its first release', async () => {
  const said = capture(process.stdout);
  shop({}, null);
  await secrets('secrets set', { verb: 'set', app: 'shop', name: 'API_KEY' }, {} as never);
  expect(said()).toContain('No release of shop serves. The next deployment');
});

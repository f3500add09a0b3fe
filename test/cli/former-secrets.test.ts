import { afterEach, expect, it, vi } from 'vitest';
import { outdatedSecrets } from '../../src/apps/deployment/check/secrets.ts';
import { appView } from '../../src/apps/deployment/cluster/requests.ts';
import type { Session } from '../../src/apps/deployment/session.ts';
import { runRollback } from '../../src/cli/apps/deploy/rollback.ts';
import { secret } from '../../src/cli/apps/deploy/secret.ts';
import { connectTo } from '../../src/cli/remote/connect.ts';
import { answering } from './answering.ts';

vi.mock('../../src/cli/remote/connect.ts');
vi.mock('../../src/apps/deployment/start/follow.ts', () => ({ rollOut: async () => 0 }));
vi.mock('../../src/apps/deployment/cluster/written.ts', () => ({ possibleLosses: async () => [] }));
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

function shop(secrets: object, release: number | null = 5) {
  const session = answering({
    '/v1/apps/shop': { release, releases: [{ number: 5, at: 100 }], updates: [] },
    '/v1/apps/shop/releases/5': { processes: {}, routes: [], secrets: { API_KEY: sealed('k', 'a') } },
    '/v1/apps/shop/plan': { refusal: null, warnings: [] },
    '/v1/apps/shop/secrets': { secrets },
  });
  vi.mocked(connectTo).mockResolvedValue({ ...session.cluster, close: () => {} });
  return session;
}

async function warningsOf(session: Session): Promise<readonly string[]> {
  const view = await appView(session.cluster, 'shop');
  return (await outdatedSecrets({ session, view })).map(({ text }) => text);
}

function capture(stream: NodeJS.WriteStream): () => string {
  const write = vi.spyOn(stream, 'write').mockReturnValue(true);
  return () => write.mock.calls.join();
}

it('a rollback warns of a former value', async () => {
  const said = capture(process.stderr);
  await runRollback(shop({ API_KEY: { sealed: sealed('k', 'b'), at: 200 } }) as never, 'shop', 5, {
    yes: true,
  } as never);
  expect(said()).toMatch(/warning: r5 has a former value.*stellwerk secrets set shop API_KEY\n/);
});

it.each([
  ['the same value, set again', sealed('k', 'a'), 200, 0],
  ['a value that an earlier rollback has left behind', sealed('k', 'b'), 50, 1],
  ['the same value under a new key', sealed('l', 'b'), 50, 0],
  ['a later value under a new key', sealed('l', 'b'), 200, 1],
])('judges %s', async (_, sealed, at, count) => {
  const session = shop({ API_KEY: { sealed, at } });
  expect(await warningsOf(session)).toHaveLength(count);
});

it('a removed secret that has returned can be removed again', async () => {
  const [session, said] = [shop({}), capture(process.stdout)];
  expect(await warningsOf(session)).toEqual([expect.stringMatching(/stellwerk secrets remove shop API_KEY$/)]);
  await secret('shop', 'API_KEY', { remove: true } as never);
  expect([said(), process.exitCode]).toEqual([expect.stringContaining('r5 with secret API_KEY removed'), 0]);
});

it('a secret of a stopped app is not for its first release', async () => {
  const said = capture(process.stdout);
  shop({}, null);
  await secret('shop', 'API_KEY', { remove: false } as never);
  expect(said()).toContain('No release of shop serves. The next deployment');
});

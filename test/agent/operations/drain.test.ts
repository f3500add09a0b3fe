import { expect, it } from 'vitest';
import type { Checkpoint } from '../../../src/agent/drain/context.ts';
import { drainOperation } from '../../../src/agent/drain/operation.ts';

const input = { host: 'web1', stopRest: false, keepVolumes: false, deadlineMs: 60_000 };
const moveMs = 10_000;

/** Three apps with a volume on web1, in simulated time. */
function world() {
  let nowMs = 0;
  const state = {
    drained: { web1: '' } as object,
    /** When the move of an app ends. */
    moves: new Map<string, number>(),
    silentUntilMs: 0,
    upgradeUntilMs: 0,
    requests: [] as string[],
    warnings: [] as string[],
    cancel: new AbortController(),
    onMove(): void {},
  };
  const isMoving = (name: string): boolean => nowMs < (state.moves.get(name) ?? 0);
  const app = (name: string) => {
    const host = state.moves.has(name) && !isMoving(name) ? 'web2' : 'web1';
    const volumes = [{ name: 'data', host, moving: isMoving(name) ? { to: 'web2', phase: 'copy', bytes: 0 } : null }];
    return {
      name,
      revision: 1,
      storage: volumes,
      processes: [{ name: 'db', volumes, instances: [], ready: 1, wanted: 1 }],
    };
  };
  function answer(path: string): unknown {
    const node = { hostname: 'web1', liveness: 'alive', treeRunning: true, containers: [], failedRoles: [] };
    if (path.startsWith('/v1/overview'))
      return { nodes: [{ ...node, reachable: nowMs >= state.silentUntilMs }], problems: [] };
    if (path.startsWith('/v1/apps/')) return app(path.slice('/v1/apps/'.length));
    const upgrade = {
      id: 'a1',
      title: 'db upgrade shop/db',
      app: 'shop',
      exit: nowMs < state.upgradeUntilMs ? null : 0,
    };
    if (path === '/v1/operations') return { operations: [upgrade, { id: 'b2', app: 'elsewhere', exit: null }] };
    if (path === '/v1/apps') return { apps: ['blog', 'shop', 'wiki'].map(app) };
    return path === '/v1/drained' ? state.drained : { routers: [] };
  }
  const cluster = {
    clock: {
      nowMs: () => nowMs,
      async sleep(ms: number) {
        nowMs += ms;
      },
    },
    get: async (path: string) => ({ status: 200, value: answer(path) }),
    async post(path: string, { button }: { readonly button?: { readonly role: string } }) {
      state.requests.push(button?.role ?? path);
      if (button === undefined) return { status: 200, value: { node: 'web1', untold: [] } };
      expect([...state.moves.keys()].filter(isMoving), 'moves at the same time').toEqual([]);
      state.moves.set(button.role, nowMs + moveMs);
      state.onMove();
      return { status: 200, value: { revision: 1, moving: ['data'], host: 'web2' } };
    },
  };
  const warn = (line: string): void => void state.warnings.push(line);
  const context = { cluster, signal: state.cancel.signal, step() {}, print() {}, warn, progress() {} };
  return { state, run: (saved: Checkpoint | null) => drainOperation.run({ ...context, saved } as never, input) };
}

it('a drain marks the host, and moves one volume after the other', async () => {
  const { state, run } = world();
  expect([await run(null), state.requests]).toEqual([0, ['/v1/drain', 'blog', 'shop', 'wiki']]);
});

it('a drain moves no volume until an upgrade on its host has ended', async () => {
  const { state, run } = world();
  state.upgradeUntilMs = 50_000;
  expect(await run(null)).toBe(0);
  expect(state.moves.get('blog')).toBeGreaterThanOrEqual(50_000 + moveMs);
});

it.each([
  ['outlasts the deadline', true, ['/v1/drain']],
  ['begins during the drain', false, ['/v1/drain', 'blog', 'shop', 'wiki']],
])('a drain does not call its host empty if an upgrade %s', async (_, isEarly, requests) => {
  const { state, run } = world();
  state.onMove = () => Object.assign(state, { upgradeUntilMs: Infinity });
  if (isEarly) state.onMove();
  await expect(run(null)).rejects.toThrow(/operations follow a1\nweb1 stays drained, but is not empty/);
  expect(state.requests).toEqual(requests);
});

it.each([
  ['was lost with the leader', undefined, ['shop', 'wiki']],
  ['is under way', moveMs, ['wiki']],
  ['has ended', 0, ['wiki']],
])('a new leader continues at a move that %s, and repeats no earlier one', async (_, endMs, requests) => {
  const { state, run } = world();
  if (endMs !== undefined) state.moves.set('shop', endMs);
  await run({ moving: 'shop/db' });
  expect(state.requests).toEqual(requests);
});

it('a new leader waits for the agent of the drained host, which may have been the leader', async () => {
  const { state, run } = world();
  state.silentUntilMs = 30_000;
  expect([await run({}), state.requests]).toEqual([0, ['blog', 'shop', 'wiki']]);
});

it('a new leader does not drain a host again that was undrained during the election', async () => {
  const { state, run } = world();
  state.drained = {};
  await expect(run({})).rejects.toThrow('web1 is no longer drained');
  expect(state.requests).toEqual([]);
});

it('a cancelled drain starts no further move, and names the one that continues', async () => {
  const { state, run } = world();
  state.onMove = () => state.cancel.abort(new Error('cancelled by ada'));
  await expect(run(null)).rejects.toThrow(/^cancelled by ada. web1 stays drained.*The move of blog\/db continues/s);
  expect(state.requests).toEqual(['/v1/drain', 'blog']);
});

it('a drain that is cancelled during an election names the move that continues', async () => {
  const { state, run } = world();
  state.moves.set('shop', moveMs);
  state.cancel.abort(new Error('cancelled by ada'));
  await expect(run({ moving: 'shop/db' })).rejects.toThrow(/^cancelled by ada.*\nThe move of shop\/data continues/s);
});

it('a drain that stops waiting for a move says that it continues', async () => {
  const { state, run } = world();
  state.moves.set('wiki', 10 * input.deadlineMs);
  await run({ moving: 'wiki/db' });
  expect(state.warnings).toEqual([expect.stringMatching(/^The move of wiki\/db continues/)]);
});

it('a repeated command need not repeat the reason', () => {
  const isSame = (change: object) => drainOperation.isSame?.({ ...input, reason: 'kernel' }, { ...input, ...change });
  expect([{}, { reason: 'disk' }, { stopRest: true }].map(isSame)).toEqual([true, false, false]);
});

it('a drain that is cancelled before its first step does not mark the host', async () => {
  const { state, run } = world();
  state.cancel.abort(new Error('cancelled by ada'));
  await expect(run(null)).rejects.toThrow('cancelled by ada');
  expect(state.requests).toEqual([]);
});

import { describe, expect, it, vi } from 'vitest';
import { type Change, resultIdOf } from '../../src/agent/app-api/result-id.ts';
import { appApiRoutes } from '../../src/agent/app-api/routes.ts';
import type { AgentApi } from '../../src/agent/operations/run.ts';
import { requireConsent } from '../../src/apps/deployment/check/decide.ts';
import { Report } from '../../src/apps/deployment/report.ts';
import { maxValueBytes } from '../../src/apps/model/dotenv.ts';
import { noteTag } from '../../src/features/databases/unfinished-start.ts';
import type { HttpRequest } from '../../src/http/route.ts';

vi.mock('../../src/apps/deployment/check/check.ts', () => ({
  checkIntent: async () => ({ view: { removing: false, release: 1, releases: [{}] } }),
  checkRelease: async () => ({ consent: {} }),
}));
vi.mock('../../src/apps/deployment/rollback.ts', () => ({
  checkRollback: async () => ({ plan: { to: 1 }, question: null, consent: {} }),
}));

const shop = { name: 'shop', revision: 1, processes: [], releases: [], jobs: [{ name: 'report' }] };
const timeout = { status: 503, value: { error: 'asking the leader: reset', code: 'timeout' } };
const noLeader = { status: 503, value: { error: 'no leader' } };

/** An agent that has these documents, and whose leader gives this reply to each action. */
function agent(documents: Readonly<Record<string, unknown>>, ofLeader: { status: number; value: object } = noLeader) {
  const all: Record<string, unknown> = { '/v1/apps': { apps: [shop] }, ...documents };
  const actions: unknown[] = [];
  const stored: { readonly secrets: object }[] = [];
  const get = async (path: string) => {
    const value = all[path.startsWith('/v1/logs/') ? 'log' : (path.split('?')[0] ?? '')];
    return { status: value === undefined ? 404 : 200, headers: {}, value };
  };
  const post = async (path: string, body: { readonly secrets: object }) => {
    if (path.startsWith('/v1/wait_action')) {
      actions.push(body);
      return { headers: {}, ...ofLeader };
    }
    if (path.endsWith('/secrets')) {
      stored.push(body);
      all[path] = { secrets: {} };
    }
    return { status: 200, headers: {}, value: { id: 'new', from: 1, switches: false } };
  };
  const routes = appApiRoutes('web1', () => ({ get, post }) as unknown as AgentApi);
  const send = async (name: string, more: Partial<HttpRequest> = {}) =>
    routes
      .find(({ method, path }) => `${method} ${path}` === name.replace(' ', ' /v1/apps/:app/'))
      ?.handle({
        ...{ principal: 'ci', grant: { role: 'admin', schedulerRoles: null }, query: new URLSearchParams() },
        ...{ path: name, ...more, params: { app: 'shop', name: 'report', ...more.params } },
      } as HttpRequest);
  const resultOf = (change: Change) => send('GET results/:id', { params: { id: resultIdOf(change) } });
  return { send, resultOf, actions, stored, all };
}

describe('a request that is repeated with its key', () => {
  it.each([
    ['does not act again if the leader may have accepted it', 'POST rollback', timeout, 1],
    ['acts again if there was no leader', 'POST rollback', noLeader, 2],
    ['sends the same run of a job again, which the scheduler recognises', 'POST jobs/:name/runs', timeout, 2],
  ])('%s', async (_, name, reply, count) => {
    const { send, actions } = agent({}, reply);
    for (const _ of [1, 2])
      expect(await send(name, { idempotencyKey: 'k' })).toMatchObject({ status: 503, json: reply.value });
    expect(actions).toEqual(Array(count).fill(actions[0]));
  });
});

it.each([
  ['POST rollback', { idempotencyKey: 'a b' }, 'Idempotency-Key'],
  ['PUT secrets/:name', { body: { value: '' } }, 'not empty'],
  ['PUT secrets/:name', { body: { value: 'ä'.repeat(maxValueBytes / 2 + 1) } }, 'at most 16 KiB'],
  ['PUT secrets/:name', { body: { value: 'a\ud800' } }, 'lone surrogate'],
  ['POST jobs/:name/runs', { body: { args: [] } }, 'args: is not a known field'],
])('%s refuses bad input (%#)', async (name, request, error) => {
  expect(await agent({}).send(name, request)).toMatchObject({
    status: 400,
    json: { error: expect.stringContaining(error) },
  });
});

it.each([
  ['is put back if there was no leader', noLeader, [{ secrets: { KEY: 'v2:a:b:c:d' }, isPutBack: true }]],
  ['stays removed if the leader may still deploy that', timeout, []],
])('a removed secret %s', async (_, reply, later) => {
  const documents = {
    '/v1/apps/shop/secrets': { secrets: { KEY: { sealed: 'v2:a:b:c:d' } } },
    '/v1/apps/shop/releases/1': { processes: {}, routes: [], secrets: { KEY: 'v2:a:b:c:d' } },
  };
  const { send, stored } = agent(documents, reply);
  expect(await send('DELETE secrets/:name', { params: { name: 'KEY' } })).toMatchObject({ status: 503 });
  expect(stored).toEqual([{ secrets: { KEY: null } }, ...later]);
});

it('stores a secret again if it was overwritten before the leader accepted its release', async () => {
  const documents = {
    '/v1/apps/shop/secrets': { secrets: { KEY: { sealed: 'v2:a:b:c:d' } } },
    '/v1/apps/shop/releases/1': { processes: {}, routes: [], secrets: { KEY: 'v2:a:b:c:d' } },
  };
  const accepted = {
    status: 200,
    get value() {
      all['/v1/apps/shop/secrets'] = documents['/v1/apps/shop/secrets'];
      return { revision: 2, release: 2, update: 2 };
    },
  };
  const running = { id: 2, release: 2, outcome: 'done', steps: [], failure: null };
  const view = { ...shop, revision: 2, updates: [running] };
  const { send, stored, all } = agent({ ...documents, '/v1/apps/shop': view }, accepted);
  expect(await send('DELETE secrets/:name', { params: { name: 'KEY' } })).toMatchObject({ status: 202 });
  expect(stored).toEqual([{ secrets: { KEY: null } }, { secrets: { KEY: null } }]);
});

describe('a deployment', () => {
  const image = 'ghcr.io/acme/shop:1';

  it('of a locked app is refused before its build', async () => {
    const { send } = agent({ '/v1/apps': { apps: [{ ...shop, lock: { by: 'ada', reason: 'a freeze' } }] } });
    expect(await send('POST deploy', { body: { image, settings: {} } })).toMatchObject({
      status: 409,
      json: { code: 'locked', error: expect.stringContaining('a freeze') },
    });
  });

  it('names no position in a file for a mistake in the settings', async () => {
    expect(await agent({}).send('POST deploy', { body: { image, settings: { memroy: 1 } } })).toMatchObject({
      status: 400,
      json: { error: expect.stringMatching(/^settings: (?!.*yaml:\d).*memroy/s) },
    });
  });
});

describe('the result', () => {
  const change = { kind: 'update', atMs: 0, revision: 1, update: 2, release: 2, id: null } as const;
  const update = { id: 2, release: 2, steps: [], failure: null, successor: null };

  it('is partly done if the first start of a database has ended early', async () => {
    const container = 'app@shop/db-r2-0.0';
    const db = { volumes: ['db'], unplaced: null, instances: [{ container, release: 2, state: 'ready' }] };
    const { resultOf } = agent({
      '/v1/apps/shop': { ...shop, processes: [db], updates: [{ ...update, outcome: 'done' }] },
      log: { lines: [{ time: 1, host: 'web1', instance: container, text: noteTag }], notes: [] },
    });
    expect(await resultOf(change)).toMatchObject({
      json: { state: 'failed', code: 'partly-done', warnings: [expect.stringContaining('first start of shop/db')] },
    });
  });

  it('does not say that a failed release stays after another one has replaced it', async () => {
    const end = {
      outcome: 'failed',
      isFinal: true,
      failure: { text: 'no room' },
      successor: { release: 3, by: 'ada' },
    };
    const { resultOf } = agent({ '/v1/apps/shop': { ...shop, updates: [{ ...update, ...end }] } });
    expect(await resultOf(change)).toMatchObject({
      json: { code: 'superseded', text: 'r2 was interrupted, but its data stays in place: r3 by ada has replaced it.' },
    });
  });

  const ofBuild = (summary: object, result: object, documents = {}) => {
    const events = [{ event: { kind: 'result', ...result }, lines: ['The end.'], isAside: false }];
    const build = { error: null, cause: null, release: null, isComplete: true, events, ...summary };
    return agent({ '/v1/builds/web1/b1': build, ...documents }).resultOf({ kind: 'build', host: 'web1', id: 'b1' });
  };

  it('of a build has the cause of its failed update', async () => {
    const failure = { text: 'web has ended 3 times with code 1', cause: { code: 'crashed' } };
    const documents = { '/v1/apps/shop': { ...shop, updates: [{ ...update, outcome: 'failed', failure }] } };
    expect(await ofBuild({ exit: 1 }, { release: 2, outcome: 'failed' }, documents)).toMatchObject({
      json: { code: 'crashed', release: 2, text: expect.stringContaining(failure.text) },
    });
  });

  it('of a build names the release that is unchanged', async () => {
    expect(await ofBuild({ exit: 0 }, { release: 7, outcome: 'unchanged' })).toMatchObject({
      json: { state: 'succeeded', release: 7 },
    });
  });

  it('of a build names the option for a private registry', async () => {
    expect(await ofBuild({ exit: 1, error: 'connect ECONNREFUSED 10.0.3.7:443' }, {})).toMatchObject({
      json: { text: expect.stringContaining('--reach ADDRESS') },
    });
  });

  it('of a secret says that it waits for the first release', async () => {
    expect(await agent({}).resultOf({ kind: 'stored' })).toMatchObject({
      json: { state: 'succeeded', text: expect.stringContaining('first release of shop') },
    });
  });

  it('of a build needs consent if a question was not answered, whatever its error says', async () => {
    const events: unknown[] = [];
    const report = new Report({ write: (event, lines, isAside) => void events.push({ event, lines, isAside }) });
    await expect(requireConsent({ report, options: {} }, 'Deploy anyway?')).rejects.toThrow('no terminal');
    const build = { exit: 1, error: 'other words', cause: null, release: null, isComplete: true, events };
    const { resultOf } = agent({ '/v1/builds/web1/b1': build });
    expect(await resultOf({ kind: 'build', host: 'web1', id: 'b1' })).toMatchObject({
      json: { code: 'needs-consent' },
    });
  });
});

// The routes of builds on two hosts. The tests play the program of each build.
import { randomBytes } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/clock.ts';
import { clientWaitMs } from '../../../src/features/builder/agent/build.ts';
import { openBuilder } from '../../../src/features/builder/agent/builder.ts';
import { logLimits } from '../../../src/features/builder/agent/log.ts';
import { queueLimits } from '../../../src/features/builder/agent/queue.ts';
import { keptBuilds, openBuildStore } from '../../../src/features/builder/agent/store.ts';
import type { BuildName } from '../../../src/features/builder/api.ts';
import { followBuild } from '../../../src/features/builder/client.ts';
import { messageLine } from '../../../src/features/builder/messages.ts';
import type { TaskListener } from '../../../src/features/builder/task.ts';
import { PeerError } from '../../../src/http/peers/peer-http.ts';
import { router } from '../../../src/http/router.ts';
import { scratchFolder } from '../../support/scratch.ts';
import { until } from '../../support/until.ts';
import { buildPath } from './paths.ts';

const admin = { principal: 'anna', grant: { role: 'admin', schedulerRoles: null } };
const ben = { principal: 'ben', grant: { role: 'act', schedulerRoles: ['shop'] } };
const files = { kind: 'files' };

function twoHosts() {
  const { dir, remove } = scratchFolder('builds-');
  const [values, listeners, hosts, tasks, timers] = [
    new Map(),
    new Set<() => void>(),
    new Map(),
    [] as ReturnType<typeof JSON.parse>[],
    new Map(),
  ];
  const world = {
    people: [{ name: 'ben', ...ben.grant, digest: 'first' }],
    down: new Set(),
    hasTls: true,
    lacks: new Map(),
  };
  const changed = () => [...listeners].map((each) => each());
  const onChange = (listener: () => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const call = async (host: string, method: string, url: string, sender: object, body?: unknown) => {
    const { pathname, searchParams: query } = new URL(url, 'http://localhost');
    const { route, params } = router(hosts.get(host).routes).match(method as never, pathname) as Extract<
      ReturnType<ReturnType<typeof router>['match']>,
      { kind: 'route' }
    >;
    const { status, json } = (await route.handle({ ...sender, params, query, body } as never)) as {
      status: number;
      json: unknown;
    };
    return { status, headers: {}, value: JSON.parse(JSON.stringify(json)) };
  };
  const boot = (host: string) =>
    hosts.set(
      host,
      openBuilder({
        peers: {
          self: { id: host, hostname: host, addr: host, name: host },
          members: () =>
            ['web1', 'web2']
              .filter((id) => id !== host)
              .map((id) => ({ id, hostname: id, addr: id, liveness: 'alive' })),
        },
        http: {
          async postOnce(addr: string, path: string, body: unknown) {
            if (!world.hasTls && JSON.stringify(body).length > 65_536)
              throw new PeerError(addr, path, 'too large', 413);
            if (world.down.has(addr)) throw new Error('no route to host');
            return (await call(addr, 'POST', path, { principal: 'cluster' }, JSON.parse(JSON.stringify(body)))).value;
          },
        },
        records: {
          ...{ onChange, refresh: async () => {}, get: (key: string) => values.get(key) ?? null },
          async set(changes: object) {
            for (const [key, value] of Object.entries(changes)) values.set(key, value);
            changed();
          },
        },
        service: {
          lack: () => world.lacks.get(host) ?? null,
          start(order: object, listener: TaskListener) {
            const task: (typeof tasks)[number] = { host, order, input: [], listener };
            const ended = new Promise((resolve) => {
              task.end = (exit: number | null, cause = null, text = null) => resolve({ exit, cause, text });
            });
            task.say = (message: never) => messageLine(message).split('\n').map(listener.line);
            tasks.push(task);
            return {
              send: async (line: string) => void task.input.push(JSON.parse(line)),
              stop: () => task.end(null),
              ended,
            };
          },
        },
        clock: {
          wallMs: (() => {
            let now = Date.now();
            return () => now++;
          })(),
          after(ms: number, act: () => void) {
            if (ms < clientWaitMs.silence) return systemClock.after(ms, act);
            timers.set(act, ms);
            return () => timers.delete(act);
          },
        },
        store: openBuildStore(`${dir}/${host}`, (line) => expect.fail(line)),
        ...{
          people: { now: () => world.people, onChange },
          addr: '127.0.0.1:8379',
          signer: () => (text: string) => ({ text }),
        },
        ...{ addresses: () => ['192.0.2.1'], names: () => ['web1', 'web2'] },
        candidates: () => ['web1', 'web2'].map((each) => ({ host: each, architecture: 'amd64', isDrained: false })),
      } as never),
    );
  boot('web1');
  boot('web2');
  onTestFinished(async () => {
    for (const each of hosts.values()) await each.stop();
    remove();
  });
  const as = (sender: object, host = 'web1') => ({
    user: 'somebody',
    get: (url: string) => call(host, 'GET', url, sender),
    post: (url: string, body: unknown = {}) => call(host, 'POST', url, sender, body),
  });
  const enable = (more = {}) => as(admin).post('/v1/builder', { isEnabled: true, ...more });
  const start = async (app = 'shop', sender: object = ben, more = {}) =>
    (await as(sender).post('/v1/builds', { app, source: files, ...more })).value;
  const state = async (build: BuildName) => (await as(admin).get(buildPath(build))).value;
  return { as, enable, start, state, tasks, timers, world, changed, boot, hosts };
}

describe('the builder', () => {
  it('refuses builds until an administrator enables it, and ends them when it is disabled', async () => {
    const { start, enable, state } = twoHosts();
    expect(await start()).toMatchObject({
      code: 'builder-off',
      error: expect.stringContaining('stellwerk builder enable'),
    });
    expect(await start('shop', ben, { host: 'web2' })).toMatchObject({ code: 'builder-off' });
    await enable();
    const builds = [await start(), await start()];
    await enable({ isEnabled: false });
    for (const build of builds) expect(await state(build)).toMatchObject({ exit: 1, cause: 'cancelled' });
  });

  it('passes a source on between agents without TLS', async () => {
    const { start, enable, tasks, as, world } = twoHosts();
    await enable({ hosts: ['web2'] });
    world.hasTls = false;
    const [path, bytes] = [buildPath(await start()), randomBytes(200_000)];
    tasks[0].say({ question: { kind: 'source', text: '' } });
    expect((await as(ben).post(`${path}/input`, { part: bytes.toString('base64') })).status).toBe(200);
    const parts = tasks[0].input.slice(1).map(({ part }: { part: string }) => Buffer.from(part, 'base64'));
    expect(Buffer.concat(parts).equals(bytes)).toBe(true);
  });

  it('ends the builds of one app', async () => {
    const { start, enable, state, hosts } = twoHosts();
    await enable({ hosts: ['web1'] });
    const builds = [await start(), await start(), await start('blog', admin)];
    await hosts.get('web1').stopBuilds('shop', 'shop was removed');
    expect((await Promise.all(builds.map(state))).map(({ error }) => error)).toEqual([
      'shop was removed',
      'shop was removed',
      null,
    ]);
  });

  it('keeps an app and its stages on one host, until that host cannot build', async () => {
    const { start, enable, world } = twoHosts();
    await enable({ hosts: ['web2'] });
    expect(await start('shop', ben, { host: 'web1' })).toMatchObject({ code: 'no-builder' });
    expect(await start('shop', ben, { host: 'web9' })).toMatchObject({ error: 'there is no host web9 with a builder' });
    await enable({ hosts: [] });
    const { host } = await start();
    expect((await start('shop_pr-1')).host).toBe(host);
    world.lacks.set(host, 'slirp4netns is missing');
    expect((await start()).host).not.toBe(host);
    world.lacks.set('web1', 'slirp4netns is missing');
    world.down.add('web2');
    expect((await start()).error).toBe('no host can build:\n  web1: slirp4netns is missing\n  web2: no route to host');
  });

  it.each([{ timeMs: 1 }, { reaches: ['example.org'] }, { memory: 1 }])('refuses the setting %j', async (setting) => {
    expect((await twoHosts().enable(setting)).status).toBe(400);
  });

  it('runs one build at a time, in order, with a limited queue', async () => {
    const { start, enable, state, tasks, as } = twoHosts();
    await enable({ hosts: ['web2'] });
    const [first, second, third] = [await start(), await start(), await start('blog', admin)];
    expect(tasks).toHaveLength(1);
    expect(await state(third)).toMatchObject({ startedMs: null, progress: expect.stringContaining('2 builds') });
    expect((await as(ben).post(`${buildPath(second)}/cancel`)).value).toMatchObject({ exit: 1, cause: 'cancelled' });
    tasks[0].end(0);
    await until(() => tasks.length === 2);
    expect([tasks[1].order.app, (await state(first)).exit]).toEqual(['blog', 0]);
    for (let count = 0; count < queueLimits.perApp; count++) await start();
    expect(await start()).toMatchObject({ code: 'queue-full' });
  });

  it('gives a build a token for its app only, and only while it runs', async () => {
    const { start, enable, tasks, hosts } = twoHosts();
    await enable({ hosts: ['web1'] });
    await start('shop_pr-1', admin);
    const { tokens } = hosts.get('web1');
    const [{ name, digest: _, ...grant }] = tokens.now();
    expect([name, grant]).toEqual([
      'anna',
      { role: 'act', schedulerRoles: ['shop_pr-1'], sees: ['shop'], build: 'shop_pr-1' },
    ]);
    expect((await start('shop_pr-1', { principal: name, grant })).error).toBe('a build cannot start another one');
    tasks[0].end(0);
    await until(() => tokens.now().length === 0);
  });

  it('applies the rights of the app to starts, logs, input and cancellations', async () => {
    const { start, enable, as, tasks } = twoHosts();
    await enable({ hosts: ['web2'] });
    expect((await start('blog')).error).toBe('you may act on shop only');
    const path = buildPath(await start());
    tasks[0].say({ question: { kind: 'source', text: 'hashes' } });
    const carl = { principal: 'carl', grant: { role: 'act', schedulerRoles: ['blog'] } };
    const reader = { principal: 'dora', grant: { role: 'view', schedulerRoles: null, logs: ['shop'] } };
    expect((await as(carl).get(path)).status).toBe(403);
    expect((await as(reader).get(`${path}?answers`)).value).toMatchObject({ app: 'shop', question: null });
    for (const sender of [carl, reader]) expect((await as(sender).post(`${path}/cancel`)).status).toBe(403);
    for (const sender of [carl, admin])
      expect((await as(sender).post(`${path}/input`, { part: 'AA' })).status).toBe(403);
    expect((await as(ben).post(`${path}/input`, { part: 'AA' })).status).toBe(200);
    expect(tasks[0].input).toEqual([expect.objectContaining({ by: 'ben' }), { part: 'AA' }]);
  });

  it('ends the builds of a person whose token is replaced', async () => {
    const { start, enable, state, world, changed, tasks } = twoHosts();
    await enable({ hosts: ['web1'] });
    const builds = [await start(), await start()];
    world.people = [{ name: 'ben', ...ben.grant, digest: 'second' }];
    changed();
    for (const build of builds)
      expect(await until(async () => (await state(build)).error)).toContain('rights of ben have changed');
    expect(tasks).toHaveLength(1);
  });

  it('drops a build whose client leaves before the source is complete, but not afterwards', async () => {
    const { start, enable, state, timers, tasks, as } = twoHosts();
    await enable({ hosts: ['web1'] });
    const [left, complete] = [await start(), await start()];
    [...timers.keys()][0]();
    await until(() => tasks.length === 2);
    expect(await state(left)).toMatchObject({ exit: 1, cause: 'abandoned' });
    tasks[1].say({ question: { kind: 'source', text: '' } });
    await as(ben).post(`${buildPath(complete)}/input`, { part: null });
    expect(timers.size).toBe(0);
  });

  it('does not wait anew for a client that has left the queue, and shows a question to others', async () => {
    const { start, enable, state, timers, tasks, as } = twoHosts();
    await enable({ hosts: ['web1'] });
    const build = await start();
    const waits = [...timers.keys()];
    tasks[0].say({ question: { kind: 'source', text: '' } });
    expect([...timers.keys()]).toEqual(waits);
    await as(ben).post(`${buildPath(build)}/input`, { part: null });
    tasks[0].say({ question: { kind: 'confirm', text: 'Deploy anyway?' } });
    expect((await state(build)).progress).toContain('waiting for an answer from ben');
    expect([...timers.values()]).toEqual([clientWaitMs.answer, clientWaitMs.silence]);
    await as(ben).post(`${buildPath(build)}/input`, { answer: 'yes' });
    expect([timers.size, (await state(build)).progress]).toEqual([0, null]);
  });

  it('reports a build as lost after a crash of its agent, with its log and its release', async () => {
    const { start, enable, state, tasks, boot } = twoHosts();
    await enable({ hosts: ['web2'] });
    const build = await start();
    tasks[0].say({ event: { kind: 'release', release: 7 }, lines: ['shop r7'], isAside: false });
    await until(async () => (await state(build)).version > 0);
    boot('web2');
    const view = await state(build);
    expect(view).toMatchObject({ exit: 1, cause: 'lost', events: [{ lines: ['shop r7'] }] });
    expect(view.error).toContain('If the cluster has accepted r7');
  });

  it('gives a follower the whole log, the end of an excessive output, and the cause of the failure', async () => {
    const { start, enable, tasks, as } = twoHosts();
    await enable({ hosts: ['web2'] });
    const [build, lines] = [await start(), [] as string[]];
    const following = followBuild(as(ben) as never, build, { write: (_, texts) => void lines.push(...texts) });
    const count = logLimits.outputBytes / 1_000;
    for (let index = 1; index <= count; index++) tasks[0].listener.errorLine(`${index} ${'x'.repeat(1_000)}`);
    tasks[0].listener.line('{"event": 1}');
    tasks[0].say({ error: 'RUN has failed' });
    tasks[0].end(1, 'memory', 'the build has exceeded its memory');
    await expect(following).rejects.toThrow('the build has exceeded its memory');
    expect(lines[0]).toMatch(/^1 x/);
    expect(lines.at(-logLimits.lastLines - 1)).toMatch(/^\[\d+ lines are left out/);
    expect(lines.at(-2)).toMatch(new RegExp(`^${Math.floor(count)} x`));
  });

  it('lists the recent builds of all hosts without their errors, and names a silent host', async () => {
    const { start, enable, tasks, as, world, state } = twoHosts();
    await enable({ hosts: ['web2'] });
    for (let index = 0; index <= keptBuilds.perApp; index++) {
      const build = await start();
      tasks[index].say({ error: 'a secret' });
      tasks[index].end(2);
      await until(async () => (await state(build)).exit === 2, { intervalMs: 1 });
    }
    const { builds } = (await as(admin).get('/v1/builds?app=shop')).value;
    expect([builds.length, JSON.stringify(builds).includes('secret')]).toEqual([keptBuilds.perApp, false]);
    world.down.add('web2');
    expect((await as(admin).get('/v1/builds')).value).toEqual({ builds: [], silent: ['web2'] });
  });
});

import { describe, expect, it } from 'vitest';
import { appEvents } from '../../src/agent/events/of-apps.ts';
import { appFindings } from '../../src/agent/problems/apps.ts';
import { imageNeeds } from '../../src/apps/host/image-needs.ts';
import { refusalWarnings } from '../../src/apps/host/notes.ts';
import { refusalHint } from '../../src/apps/model/connection-hints.ts';
import { connectionsView, connectionWarnings } from '../../src/apps/model/connections.ts';
import type { RouterRole } from '../../src/apps/model/sites.ts';
import { type AppState, storageOf } from '../../src/apps/model/state.ts';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import { routingOf } from '../../src/apps/router/routing.ts';
import { summaryOf } from '../../src/apps/storage/model/summary.ts';
import { volumesView } from '../../src/apps/storage/model/view.ts';
import { idleVolumes } from '../../src/apps/storage/model/volume-view.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { idleVolumeLines } from '../../src/cli/apps/status-text.ts';
import { volumesOfCluster } from '../../src/features/backups/plan.ts';
import type { HttpRequest } from '../../src/http/route.ts';
import { processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop } from './scheduled.ts';

type Answer = { readonly error?: string; readonly note?: string };

class Team extends Shop {
  roles: readonly string[] | 'all' = 'all';
  #count = 0;

  static async create(): Promise<Team> {
    const team = new Team(2);
    await team.round({ role: 'hosts', action: 'domain', name: 'apps.test' });
    return team;
  }

  override input(buttons: readonly object[]): JsonObject {
    const actions = buttons.map((button, index) => [index + 1, { button, sender_roles: this.roles }]);
    return { ...super.input(buttons), actions: Object.fromEntries(actions) };
  }

  async act(button: object): Promise<Answer> {
    const [answer] = await this.round(button);
    const isBusy = ({ updates, removing, instances }: AppState) =>
      updates[0]?.outcome === 'running' || removing || Object.values(instances).some(({ leaving }) => leaving);
    for (let rounds = 0; rounds < 20 && Object.values(this.state.apps).some(isBusy); rounds++) await this.round();
    return answer as Answer;
  }

  button(app: string, reaches: readonly string[] = [], volumes: readonly string[] = []): JsonObject {
    const image = `i${this.#count++}`;
    const web = processOf(image, { reaches, volumes, update: { ...processOf(image).update, watchMs: 0 } });
    return this.upload(releaseOf(image, { app, routes: [{ path: '/', process: 'web' }], processes: { web } }));
  }

  async send(app: string, reaches: readonly string[] = [], more: object = {}): Promise<string | undefined> {
    return (await this.act({ ...this.button(app, reaches), ...more })).error;
  }

  decide(role: string, app: string, target: string, allowed: boolean): Promise<Answer> {
    return this.act({ role, action: 'connection', app, target, allowed, by: 'anna' });
  }

  /** Whether a process config has this target. */
  reaches(target: string): boolean {
    return JSON.stringify(this.parents[0]?.nodes).includes(`${target}"`);
  }
}

describe('reaches', () => {
  it.each([
    ['blog', ['blog'], 'shop/db', false],
    ['blog', ['blog', 'shop'], 'shop/db', true],
    ['blog', ['blog', 'shop_'], 'shop/db', false],
    ['blog', ['blog'], '10.0.3.0/24', false],
    ['blog', ['blog'], 'blog_staging/db', true],
    ['blog_pr-1', ['blog_'], 'shop/db', false],
    ['blog_pr-1', ['blog_'], '10.0.3.0/24', false],
    ['blog', 'all', '10.0.3.0/24', true],
  ] as const)('of %s, deployed with the right for %j, to %s: %s', async (app, roles, target, isAllowed) => {
    const team = await Team.create();
    team.roles = roles;
    const refusal = await team.send(app, [target]);
    expect(refusal?.replace(/.*: /, '')).toBe(isAllowed ? undefined : `stellwerk connections allow ${app} ${target}`);
    expect(team.reaches(target)).toBe(isAllowed);
  });

  it('needs the port of a process that has several, unless the entry has served', async () => {
    const team = await Team.create();
    const refusal = 'shop/web listens on the ports 53, 3000, 8888, and reaches opens all of them.';
    await team.send('shop');
    expect(await team.send('wiki', ['shop/web'])).toBeUndefined();
    team.behave = () => ({ ...ready, ports: ['53/tcp', '53/udp', '8888/tcp'] });
    await team.settle();
    expect(await team.send('blog', ['shop/web'])).toContain(refusal);
    expect(await team.send('blog', ['shop/web:3000'])).toBeUndefined();
    expect(await team.send('blog', ['shop/web:3000', 'shop/web'])).toContain(refusal);
    expect(team.reaches('app@shop/web:3000')).toBe(true);
    expect(await team.send('wiki', ['shop/web:53'])).toBeUndefined();
    expect((await team.act({ role: 'wiki', action: 'rollback' })).error).toBeUndefined();

    team.roles = ['blog', 'wiki'];
    expect(await team.send('blog', ['shop/web:3000'])).toBeUndefined();
    expect(await team.send('blog', ['shop/web:3000', 'shop/web:8888'])).toContain('may not reach shop/web:8888');
    expect(await team.send('wiki', ['shop/web:8888'])).toBeUndefined();
    team.roles = 'all';

    await team.decide('shop', 'blog', 'shop/web', false);
    expect(team.reaches('app@shop/web:3000')).toBe(false);
    expect(connectionsView(team.state).connections).toMatchObject([
      { app: 'blog', target: 'shop/web', state: 'revoked' },
      { app: 'wiki', target: 'shop/web', state: 'open' },
    ]);
  });

  it('is advised for a refused port of a process', async () => {
    const refused = [{ app: 'blog', process: 'web', target: 'db.cafe:5432', count: 1 }];
    expect(refusalWarnings((await Team.create()).state, 'blog', [{ volumes: {}, refused }])).toEqual([
      'web was not allowed to connect to db.cafe:5432 (once). To allow it: reaches: [cafe/db:5432]',
    ]);
    expect(refusalHint({ name: 'web' }, 'db.cafe:5432')).toContain('add cafe/db:5432 to reaches');
  });

  it('follows the consent of the target, which does not extend to stages or outlast the app', async () => {
    const team = await Team.create();
    await team.send('shop');
    expect((await team.decide('blog', 'blog', 'shop/db', true)).error).toContain('The target must be');
    expect((await team.decide('shop', 'blog', '10.0.3.0/24', true)).error).toContain('The target must be');
    await team.decide('shop', 'blog', 'shop/db', true);
    team.roles = ['blog'];
    expect(await team.send('blog_pr-1', ['shop/db'])).toContain('may not reach');
    expect(await team.send('blog', ['shop/web'])).toContain('may not reach');
    expect(await team.send('blog', ['shop/db'])).toBeUndefined();
    await team.decide('shop', 'blog_', 'shop/db', true);
    expect(await team.send('blog_pr-1', ['shop/db'])).toBeUndefined();
    await team.decide('shop', 'blog_pr-1', 'shop/web', true);
    await team.decide('shop', 'blog_', 'shop/web', false);
    await team.send('blog_pr-1', ['shop/web']);
    expect(JSON.stringify(team.parents[0]?.nodes).match(/app@shop\/web/g)).toHaveLength(1);
    await team.act({ role: 'shop', action: 'remove' });
    expect(await team.send('blog_pr-2', ['shop/db'])).toContain('may not reach');
  });

  it('stays for every deployer until it is revoked, and then for no deployer', async () => {
    const team = await Team.create();
    await team.send('blog', ['10.0.3.0/24']);
    team.roles = ['blog'];
    expect(await team.send('blog', ['10.0.3.0/24'])).toBeUndefined();
    expect(connectionsView(team.state).connections).toMatchObject([{ app: 'blog', state: 'open', by: null }]);
    const instances = Object.keys(team.state.apps.blog!.instances);
    await team.decide('hosts', 'blog', '10.0.3.0/24', false);
    expect([team.reaches('10.0.3.0/24'), Object.keys(team.state.apps.blog!.instances)]).toEqual([false, instances]);
    team.roles = 'all';
    expect(await team.send('blog', ['10.0.3.0/24'])).toBeUndefined();
    expect(team.reaches('10.0.3.0/24')).toBe(false);
    expect(connectionsView(team.state).connections).toMatchObject([{ state: 'revoked', by: 'anna' }]);
    await team.decide('hosts', 'blog', '10.0.3.0/24', true);
    expect(team.reaches('10.0.3.0/24')).toBe(true);
  });
});

describe('a connection whose target is removed', () => {
  const fix = 'stellwerk connections allow blog shop/web';

  async function removed(source = 'blog', target = 'shop'): Promise<Team> {
    const team = await Team.create();
    await team.send(target);
    await team.send(source, [`${target}/web`]);
    await team.act({ role: target, action: 'remove' });
    return team;
  }

  const isOpen = (team: Team, source = 'blog', target = 'shop') =>
    JSON.stringify(
      Object.values(team.parents[0]!.nodes as Record<string, { roles: JsonObject }>).map(({ roles }) => roles[source]),
    ).includes(`app@${target}/web`);
  const warningsOf = async (team: Team, app: string, reaches: readonly string[] = []) => {
    const release = releaseOf('plan', { app, processes: { web: processOf('plan', { reaches }) } });
    return ((await team.round({ role: app, action: 'plan', release }))[0] as { warnings: string[] }).warnings;
  };

  it.each([
    ['blog', 'shop', ['shop'], false],
    ['blog', 'shop', ['shop', 'blog'], true],
    ['blog', 'shop', 'all', true],
    ['shop_pr-1', 'shop', ['shop'], true],
    ['shop', 'shop_staging', ['shop_'], false],
    ['shop_pr-1', 'shop_pr-2', ['shop_'], true],
  ] as const)('from %s to %s, which is deployed again with the right for %j: %s', async (from, to, roles, opens) => {
    const team = await removed(from, to);
    team.roles = roles;
    expect(await team.send(to)).toBeUndefined();
    expect(isOpen(team, from, to)).toBe(opens);
  });

  it('stays closed for the holder of the source, and everybody learns how to open it', async () => {
    const team = await removed();
    team.roles = ['shop'];
    expect(await warningsOf(team, 'shop')).toEqual([expect.stringContaining(fix)]);
    await team.send('shop');
    team.roles = ['blog'];
    expect(await warningsOf(team, 'blog', ['shop/web'])).toEqual([expect.stringContaining(fix)]);
    expect([await team.send('blog', ['shop/web']), isOpen(team)]).toEqual([undefined, false]);
    expect(connectionsView(team.state).connections).toMatchObject([{ state: 'ended' }]);
    expect(connectionWarnings(team.state, 'blog')).toEqual([expect.stringContaining(fix)]);
    await team.decide('shop', 'blog', 'shop/web', true);
    expect([isOpen(team), connectionWarnings(team.state, 'blog')]).toEqual([true, []]);
  });

  it('opens with a deployment of the source by someone with both rights, once the target exists', async () => {
    const team = await removed();
    await team.send('blog', ['shop/web']);
    team.roles = ['shop'];
    await team.send('shop');
    team.roles = 'all';
    await team.send('shop');
    expect(isOpen(team)).toBe(false);
    await team.send('blog', ['shop/web']);
    expect([isOpen(team), team.state.connections]).toEqual([true, undefined]);
  });

  it('is no permission to add the entry again', async () => {
    const team = await removed();
    team.roles = ['blog'];
    await team.send('blog');
    expect(connectionsView(team.state).connections).toEqual([]);
    expect(await team.send('blog', ['shop/web'])).toContain('may not reach');
  });

  it('stays revoked for a stage', async () => {
    const team = await Team.create();
    await team.send('shop');
    await team.send('blog_pr-1', ['shop/web']);
    await team.decide('shop', 'blog_', 'shop/web', false);
    await team.act({ role: 'shop', action: 'remove' });
    await team.send('shop');
    expect(isOpen(team, 'blog_pr-1')).toBe(false);
  });
});

it('a lock holds deployments, but no rollback and no stage', async () => {
  const team = await Team.create();
  await team.send('shop');
  await team.send('shop');
  await team.act({ role: 'shop', action: 'lock', reason: 'a migration', by: 'anna' });
  expect(await team.send('shop')).toMatch(/^shop is locked by anna: a migration\n.*apps unlock shop$/);
  expect((await team.act({ role: 'shop', action: 'lock', reason: 'mine', by: 'ben' })).error).toContain('by anna');
  expect(await team.send('shop_pr-1')).toBeUndefined();
  expect((await team.act({ role: 'shop', action: 'rollback' })).error).toBeUndefined();
  await team.act({ role: 'shop', action: 'unlock', by: 'ben' });
  expect(await team.send('shop')).toBeUndefined();
  const events = appEvents(team.state.apps.shop!).filter(({ kind }) => kind.endsWith('lock'));
  expect(events.map(({ kind, by }) => `${kind} ${by}`)).toEqual(['unlock ben', 'lock anna']);
});

it('refuses an unrelated history, also after a shallow clone, for a stage, and for the volumes of a removed app', async () => {
  const team = await Team.create();
  const send = async (more: object, app = 'shop') =>
    (await team.act({ ...team.button(app, [], ['data']), ...more })).error;
  await send({ history: 'a1' });
  expect(await send({})).toBeUndefined();
  expect(await send({ history: 'b2' })).toMatch(/another git repository \(r2 .*name.*--allow-unrelated-histories/s);
  expect(await send({ history: 'b2' }, 'shop_pr-1')).toContain('another git repository');
  expect(await send({ history: 'c3 a1' })).toBeUndefined();
  await team.act({ role: 'shop', action: 'remove' });
  expect(await send({ history: 'b2' })).toContain('another git repository');
  expect(await send({ history: 'b2', unrelated: true })).toBeUndefined();
  team.behave = () => ({ fatal: true, detail: 'fails' });
  await send({ history: 'a1', unrelated: true });
  expect(await send({ history: 'a1' })).toContain('another git repository');
});

describe('distrust', () => {
  const running = (team: Team) => [
    ...new Set(Object.values(team.state.apps.shop!.instances).map(({ release }) => release)),
  ];

  it('stops the serving release, and offers the last trusted one', async () => {
    const team = await Team.create();
    for (let count = 0; count < 3; count++) await team.send('shop');
    const { note } = await team.act({ role: 'shop', action: 'distrust', releases: [2, 3] });
    expect([note, running(team)]).toEqual([expect.stringContaining('return to r1: stellwerk rollback shop'), []]);
    for (const button of [
      { action: 'rollback', to: 2 },
      { action: 'deploy', release: 3 },
      { action: 'run', release: 3 },
    ])
      expect((await team.act({ role: 'shop', ...button })).error).toContain('stolen');
    await team.act({ role: 'shop', action: 'rollback' });
    expect(running(team)).toEqual([1]);
  });

  it('lets the holder of the app return to a release with a connection', async () => {
    const team = await Team.create();
    for (let count = 0; count < 2; count++) await team.send('shop', ['10.0.3.0/24']);
    await team.act({ role: 'shop', action: 'distrust', releases: [2] });
    team.roles = ['shop'];
    expect((await team.act({ role: 'shop', action: 'rollback' })).error).toBeUndefined();
  });

  it('ends the containers of run, which get no connection that the app has lost', async () => {
    const team = await Team.create();
    const shell = { ...programOf('first'), reaches: ['10.0.3.0/24'] };
    await team.act(team.upload(releaseOf('first', { shell })));
    await team.send('shop');
    team.roles = ['shop'];
    expect((await team.act({ role: 'shop', action: 'run', release: 1 })).error).toContain('may not reach');
    team.roles = 'all';
    await team.act({ role: 'shop', action: 'run', release: 1 });
    expect(running(team)).toContain(1);
    await team.act({ role: 'shop', action: 'distrust', releases: [1] });
    expect(running(team)).toEqual([2]);
  });

  it('ends an update to a distrusted release, and keeps the one that serves', async () => {
    const team = await Team.create();
    await team.send('shop');
    await team.round(team.button('shop'));
    expect((await team.act({ role: 'shop', action: 'distrust', releases: [2] })).note).toBeUndefined();
    expect([team.state.apps.shop!.release, running(team)]).toEqual([1, [1]]);
  });
});

describe('an app that distrust has stopped', () => {
  const release = (image: string, app = 'shop', more: object = {}) =>
    releaseOf(image, {
      app,
      routes: [{ domain: 'shop.test', path: '/', process: 'web' }],
      processes: { web: processOf(image, { volumes: ['data'], update: { ...processOf(image).update, watchMs: 0 } }) },
      storage: { data: { copies: 2 } },
      ...more,
    });
  const routerOf = (team: Team) => (team.parents[0]!.roles as unknown as { router: RouterRole }).router;
  const problemsOf = (team: Team) =>
    appFindings({ apps: { host: [], router: [], state: team.state } } as never).filter(
      ({ kind }) => kind === 'app-stopped',
    );

  async function stopped(releases = [2], more: object = {}): Promise<Team> {
    const team = await Team.create();
    for (const image of ['a', 'b']) await team.act(team.upload(release(image, 'shop', image === 'b' ? more : {})));
    await team.act({ role: 'shop', action: 'distrust', releases });
    await team.settle();
    return team;
  }

  it.each([
    [[2], 'stellwerk rollback shop'],
    [[1, 2], 'stellwerk deploy'],
  ])('is an error until a release serves, after the distrust of %j', async (releases, fix) => {
    const team = await stopped(releases);
    expect(problemsOf(team)).toMatchObject([{ severity: 'error', app: 'shop' }]);
    expect(team.view.warnings).toEqual([expect.stringMatching(new RegExp(`${fix}$`))]);
    team.behave = () => ({ fatal: true, detail: 'fails' });
    for (const image of 'cdef') await team.deploy(release(image));
    expect([problemsOf(team).length, routerOf(team).paused]).toEqual([1, { shop: '' }]);
    team.behave = () => ready;
    await team.act(releases.includes(1) ? team.upload(release('g')) : { role: 'shop', action: 'rollback' });
    expect([problemsOf(team), team.state.apps.shop!.stopped, routerOf(team).paused]).toEqual([[], undefined, {}]);
  });

  it('keeps its volume in use, with its copies and backups', async () => {
    const { state, view } = await stopped();
    const idle = idleVolumes(state, new Map());
    const [volume] = volumesView(state, new Map(), null).volumes;
    expect(summaryOf(volume!, { ...view, idleVolumes: idle }, null).isUnused).toBe(false);
    expect(idleVolumeLines(idle)).toEqual([]);
    expect(storageOf(state.apps.shop!, 'data')).toEqual({ copies: 2 });
    expect(volumesOfCluster(state)).toMatchObject([{ name: 'data', isExcluded: false }]);
  });

  it('reports its lost volume, with a way that continues it', async () => {
    const team = await stopped();
    const home = team.state.apps.shop!.volumes.data!;
    const other = [...team.hosts.keys()].find((host) => host !== home);
    Object.assign(team, { leader: other });
    team.host(home).isDead = true;
    await team.settle();
    expect(team.view.warnings[1]).toMatch(
      new RegExp(`^shop waits for ${home}.*stellwerk volumes move shop/data ${other}`, 's'),
    );
    const answer = await team.act({ role: 'shop', action: 'move', process: 'data', host: other });
    expect(answer.error).toBeUndefined();
    expect([team.state.apps.shop!.volumes.data, team.view.warnings.length]).toEqual([other, 1]);
  });

  it('answers 503 without the files and headers of its release, and needs none of its images', async () => {
    const allow = ['10.0.0.0/8'];
    const team = await stopped([2], { static: { '/s': '/s' }, router: { allow, headers: { '/': { A: 'b' } } } });
    const { sites, paused, files } = routerOf(team);
    expect([paused, files, team.running()]).toEqual([{ shop: '' }, {}, []]);
    expect(routingOf(sites).servers.flatMap(({ locations }) => locations.map(({ options }) => options))).toEqual([
      { allow },
      { allow },
    ]);
    expect(Object.keys(team.state.hosts).flatMap((host) => imageNeeds(team.state, host)[0]?.urgent)).toEqual([]);
  });

  it('keeps its domains until it is removed', async () => {
    const team = await stopped();
    const claim = async () => (await team.act(team.upload(release('x', 'blog')))).error;
    expect(await claim()).toContain('shop.test belongs to the app shop');
    await team.act({ role: 'shop', action: 'remove' });
    expect([await claim(), problemsOf(team), team.state.apps.shop!.specs]).toEqual([undefined, [], {}]);
  });

  it('keeps an address that it has taken from another app', async () => {
    const team = await Team.create();
    await team.act(team.upload(release('x', 'blog')));
    for (const image of ['a', 'b']) await team.act({ ...team.upload(release(image)), takeFrom: ['blog'] });
    await team.act({ role: 'shop', action: 'distrust', releases: [2] });
    expect(routerOf(team).sites['shop.test']?.locations['/']?.app).toBe('shop');
    expect((await team.act({ role: 'shop', action: 'rollback' })).error).toBeUndefined();
  });
});

it('an action names the person of the token, unless another scheduler has its role', () => {
  const schedule = { state: { 'stellwerk/apps': {} }, roles: { own: { template: 'other' } } };
  const by = (principal: string, role: string) => {
    const body = { button: { role, action: 'scale', by: 'claimed' } };
    const request = { principal, body, grant: { role: 'act', schedulerRoles: null } } as unknown as HttpRequest;
    return (appsPolicy.actionOf(request, schedule) as typeof body).button.by;
  };
  expect([by('ben', 'shop'), by('token', 'shop'), by('ben', 'own')]).toEqual(['ben', 'claimed', 'claimed']);
});

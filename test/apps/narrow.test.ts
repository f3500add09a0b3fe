import { describe, expect, it } from 'vitest';
import { type ByApp, keptByApp } from '../../src/apps/host/by-app.ts';
import { type LocalInstance, localInstances } from '../../src/apps/host/containers.ts';
import { type AppDoors, doorTable } from '../../src/apps/host/door-table.ts';
import type { InstanceFacts } from '../../src/apps/model/host-facts.ts';
import type { Release } from '../../src/apps/model/release.ts';
import { appsStateOf } from '../../src/apps/model/state.ts';
import { narrowRound } from '../../src/apps/policy/narrow.ts';
import { hashJson } from '../../src/base/canonical-json.ts';
import { type JsonObject, objectOf } from '../../src/base/json.ts';
import { seeded } from '../../src/base/random.ts';
import { runNarrowed } from '../../src/verwalter/round/narrow-round.ts';
import { sharing } from '../../src/verwalter/schedule/patch.ts';
import { ModelCluster, processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { isThorough } from '../support/thorough.ts';

const range = { min: 1, max: 3, requests: 10 };
const kinds: Record<string, (image: string) => Partial<Release>> = {
  plain: () => ({}),
  other: (image) => ({ processes: { web: processOf(image, { instances: 2 }), queue: processOf(image) } }),
  // With a single instance, it can also be settled on a single host.
  files: (image) => ({
    processes: { web: processOf(image, { instances: 1 }) },
    static: { '/assets': '/public' },
    redirects: ['www.files.test'],
  }),
  site: () => ({ routes: [{ domain: 'shared.test', path: '/', process: 'web' }] }),
  blog: () => ({ routes: [{ domain: 'shared.test', path: '/blog', process: 'web' }] }),
  heir: () => ({ routes: [{ domain: 'plain.test', path: '/', process: 'web' }] }),
  data: (image) => ({ processes: { web: processOf(image), db: processOf('pg', { volumes: ['data'] }) } }),
  clock: (image) => ({ jobs: { tick: { ...programOf(image), at: '* * * * *' } } }),
  elastic: (image) => ({ processes: { web: processOf(image, { autoscale: range }) } }),
  large: (image) => ({ processes: { web: processOf(image, { instances: 3, memory: 2 ** 31 }) } }),
};

/** Runs each round a second time without the settled apps, and compares the results. */
class Twice extends ModelCluster {
  last: JsonObject | null = null;
  narrowed = 0;
  sender: { sender_roles?: string[] } = {};
  /** The apps that Lua has seen in the last round. */
  seen: string[] = [];
  /** As a host has it. */
  #shared: JsonObject = {};
  readonly #doors = keptByApp<AppDoors>();
  readonly #instances = keptByApp<readonly LocalInstance[]>();

  override input(buttons: readonly object[]) {
    const { hosts, actions, ...rest } = super.input(buttons);
    // A sender with limited rights needs the consent of the apps whose domains it uses.
    const sent = buttons.map((button, index) => [index + 1, { button, ...this.sender }]);
    const withIds = Object.entries(objectOf(hosts)).map(([id, facts]) => [id, { ...objectOf(facts), id }]);
    return { ...rest, actions: Object.fromEntries(sent), hosts: Object.fromEntries(withIds) };
  }

  override async round(...buttons: readonly object[]) {
    const input = { ...this.input(buttons), now: this.nowMs + 1_000 };
    const narrowed = this.last && narrowRound(this.last, input);
    const answers = await super.round(...buttons);
    this.last = input;
    this.#compareHostTables();
    this.seen = Object.keys(appsStateOf(((narrowed?.input.parents ?? this.parents) as JsonObject[])[0])?.apps ?? {});
    if (narrowed === null) return answers;
    let runs = 0;
    const run: typeof this.runner.run = (request) => this.runner.run(request).finally(() => runs++);
    const parts = { runner: { run }, sources: this.sources, input, strictScheduler: true, strictSchedule: true };
    const { outcome } = await runNarrowed(parts, narrowed);
    const [whole = {}] = this.parents;
    const text = JSON.stringify(outcome.ok && outcome.data);
    // The first comparison shows a difference better, and the second one covers the order of keys.
    if (text !== JSON.stringify(whole)) expect(outcome.ok && outcome.data).toEqual(whole);
    expect([text, outcome.ok && outcome.hash]).toEqual([JSON.stringify(whole), hashJson(whole)]);
    expect(buttons.map((_, index) => outcome.ok && outcome.answers[index + 1])).toEqual(answers);
    if (runs === 1) this.narrowed++;
    return answers;
  }

  /** A host also skips the unchanged apps. */
  #compareHostTables() {
    this.#shared = sharing(this.#shared, this.parents[0] ?? {});
    const state = appsStateOf(this.#shared);
    if (state === null) return;
    const dead = new Map([...this.hosts].flatMap(([name, { isStuck }]) => (isStuck ? [[name, 0] as const] : [])));
    const table = (kept?: ByApp<AppDoors>) => doorTable(state, 'h1', dead, this.nowMs, undefined, undefined, kept);
    expect(table(this.#doors).version).toBe(table().version);
    const requests = (locals: readonly LocalInstance[]) => JSON.stringify(locals.map(({ app: _, ...rest }) => rest));
    expect(requests(localInstances(state, 'h1', undefined, this.#instances))).toBe(
      requests(localInstances(state, 'h1')),
    );
  }

  deploy(app: string, image: string, more = {}) {
    return this.round({ ...this.upload(releaseOf(image, { app, ...kinds[app]?.(image) })), ...more });
  }

  /** Plans and deploys with the rights for this app only. Returns both answers. */
  async offer(app: string, more: Partial<Release>) {
    const release = releaseOf(`v${this.nowMs}`, { app, ...more });
    this.sender = { sender_roles: [app] };
    const planned = await this.round({ role: app, action: 'plan', release });
    const deployed = await this.round(this.upload(release));
    this.sender = {};
    return [...planned, ...deployed];
  }

  async rounds(count: number) {
    for (let round = 0; round < count; round++) {
      this.nowMs += 4_000;
      await this.round();
    }
  }
}

async function play(seed: number) {
  const random = seeded(seed);
  const oneOf = <T>(all: readonly T[]) => all[Math.floor(random() * all.length)] as T;
  const cluster = new Twice([3, 5, 1, 2][seed % 4] ?? 3, 6 * 2 ** 30);
  const hosts = [...cluster.hosts.values()];
  const facts = new Map();
  cluster.behave = (image, name) => facts.get(name) ?? (image.startsWith('bad') ? {} : { ready: true, port: 3000 });
  hosts[1]!.more = { router: undefined };
  const press = (action: string, more = {}) => cluster.round({ role: oneOf(Object.keys(kinds)), action, ...more });
  const report = (value: InstanceFacts) => facts.set(oneOf([...oneOf(hosts).running.keys()]), value);
  const steps: ((step: number) => unknown)[] = [
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `v${step}`),
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `v${step}`),
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `bad${step}`),
    (step) => cluster.deploy('heir', `v${step}`, { takeFrom: ['plain'] }),
    () => {
      const domain = oneOf(['shared.test', 'www.files.test', 'plain.test', 'other.test', 'a.wild.test', '*.wild.test']);
      return cluster.offer(oneOf(['guest', 'plain', 'site']), {
        routes: [{ domain, path: oneOf(['/', '/a']), process: 'web' }],
      });
    },
    () => press('scale', { process: 'web', instances: oneOf([0, 1, 2, 6]) }),
    () => press(oneOf(['restart', 'rollback', 'pause', 'resume', 'stop', 'start', 'remove', 'run'])),
    () => report({ failing: true, port: 3000 }),
    () => report({ ready: true, port: 3000, ports: ['53/udp'] }),
    () => facts.clear(),
    () => Object.assign(oneOf(hosts), { isStuck: random() < 0.3 }),
    () => Object.assign(oneOf(hosts), { memory: oneOf([4, 8]) * 2 ** 30 }),
    async () => {
      const host = oneOf(hosts);
      Object.assign(host, host === hosts[0] || random() < 0.5 ? { drained: '' } : { isDead: true });
      await cluster.rounds(3);
      Object.assign(host, { drained: undefined, isDead: false });
      await cluster.rounds(1);
      cluster.nowMs += oneOf([60_000, 3_600_000]);
    },
  ];
  for (const app of Object.keys(kinds)) await cluster.deploy(app, 'v');
  for (let step = 0; step < 30; step++) {
    await cluster.rounds(1 + Math.floor(random() * 5));
    await oneOf(steps)(step);
  }
  return cluster.narrowed;
}

describe('a round without the settled apps', () => {
  const seeds = Array.from({ length: isThorough ? 40 : 2 }, (_, seed) => seed);

  it.each(seeds)('has the result of a whole round under random changes with seed %d', async (seed) => {
    expect(await play(seed)).toBeGreaterThan(0);
  });

  it('has the same result beside a role of another scheduler, on a host without a router', async () => {
    const cluster = new Twice(3);
    Object.assign(cluster.hosts.get('h2') ?? {}, { more: { router: undefined } });
    cluster.parents = [{ roles: { own: { template: 'own/v1' } }, nodes: { h1: { roles: { own: {} } } } }];
    await cluster.deploy('plain', 'v1');
    await cluster.rounds(8);
    expect(cluster.seen).toEqual([]);
  });

  it.each([
    ['all its routed processes', []],
    ['one of its routed processes', [{ path: '/api', process: 'api' }]],
  ])('keeps an app stopped in the routers that has %s at 0 instances', async (_, more) => {
    const cluster = new Twice(3);
    const processes = { web: processOf('v1'), api: processOf('v1') };
    const routes = [{ path: '/', process: 'web' }, ...more].map((route) => ({ domain: 'shop.test', ...route }));
    await cluster.round(cluster.upload(releaseOf('v1', { app: 'shop', processes, routes })));
    await cluster.rounds(8);
    await cluster.round({ role: 'shop', action: 'scale', process: 'web', instances: 0 });
    await cluster.rounds(12);
    await cluster.deploy('plain', 'v1');
    expect(cluster.seen).not.toContain('shop');
  });

  it('has the same figure for the free cores', async () => {
    const cluster = new Twice(1);
    const deploy = (app: string, cpu: number) =>
      cluster.round(cluster.upload(releaseOf('v1', { app, processes: { web: processOf('v1', { cpu }) } })));
    for (const app of ['a', 'c', 'd']) await deploy(app, 0.025);
    await deploy('b', 1.2);
    await cluster.rounds(6);
    await cluster.round({ role: 'b', action: 'scale', process: 'web', instances: 6 });
    await cluster.rounds(4);
    expect([cluster.seen, cluster.state.apps.b?.processes.web?.unplaced?.h1]).toEqual([
      ['b'],
      expect.stringContaining('of 4 cores free'),
    ]);
  });

  it('handles only the app that is being updated', async () => {
    const cluster = new Twice(3);
    for (const app of ['plain', 'other', 'files']) await cluster.deploy(app, 'v1');
    await cluster.rounds(8);
    expect(cluster.seen).toEqual([]);
    const before = cluster.narrowed;
    expect(await cluster.round({ role: 'plain', action: 'deploy', release: 'v9' })).toMatchObject([{ retry: true }]);
    await cluster.offer('plain', {});
    await cluster.rounds(3);
    expect([cluster.seen, cluster.narrowed - before]).toEqual([['plain'], 6]);
  });

  it('knows the ports of an app that a new release reaches', async () => {
    const cluster = new Twice(3);
    cluster.behave = () => ({ ready: true, port: 3000, ports: ['8888/tcp'] });
    for (const app of ['plain', 'other']) await cluster.deploy(app, 'v1');
    await cluster.rounds(8);
    const release = releaseOf('v1', { app: 'caller', processes: { web: processOf('v1', { reaches: ['plain/web'] }) } });
    expect(await cluster.round({ role: 'caller', action: 'plan', release })).toMatchObject([
      { refusal: expect.stringContaining('plain/web listens on the ports 3000, 8888') },
    ]);
    expect(cluster.seen).toEqual(['plain']);
  });

  it('handles only the app of an action that concerns no other', async () => {
    const cluster = new Twice(3);
    const caller = { processes: { web: processOf('v1', { reaches: ['plain/web'] }) } };
    await cluster.round(cluster.upload(releaseOf('v1', { app: 'plain', shell: programOf('v1') })));
    await cluster.round(cluster.upload(releaseOf('v1', { app: 'caller', ...caller })));
    const press = async (action: string, more = {}) => {
      await cluster.rounds(8);
      const before = cluster.narrowed;
      const [answer] = await cluster.round({ role: 'plain', action, ...more });
      expect([action, cluster.seen, cluster.narrowed - before]).toEqual([action, ['plain'], 1]);
      expect(answer).toHaveProperty('revision');
      return answer as JsonObject;
    };
    for (const action of ['pause', 'resume', 'restart', 'stop', 'start']) await press(action);
    await press('scale', { process: 'web', instances: 3 });
    const { container } = await press('run');
    for (const action of ['keep-run', 'end-run']) await press(action, { container });
  });

  it('gives a new app a door that no omitted app has', async () => {
    const cluster = new Twice(1);
    const processes = Object.fromEntries([...'abcdefghijkl', 'web'].map((name) => [name, processOf('v1')]));
    await cluster.round(cluster.upload(releaseOf('v1', { app: 'many', processes })));
    await cluster.rounds(8);
    const before = cluster.narrowed;
    await cluster.offer('plain', {});
    expect([cluster.seen, cluster.narrowed - before]).toEqual([[], 2]);
  });

  it.each([
    ['a domain', { domain: 'own.example' }, 'own.example'],
    ['a wildcard', { domain: '*.own.example' }, 'a.own.example'],
    ['a free path of a domain', { domain: 'a.own.example', path: '/own' }, '*.own.example'],
    ['an unused default domain', { domain: 'own.example' }, 'owner.apps.test'],
  ])('refuses %s of an app at rest', async (_, owned, domain) => {
    const cluster = new Twice(3);
    await cluster.round({ role: 'hosts', action: 'domain', name: 'apps.test' });
    await cluster.offer('owner', { routes: [{ path: '/', process: 'web', ...owned }] });
    await cluster.deploy('plain', 'v1');
    await cluster.rounds(8);
    expect(cluster.seen).toEqual(owned.domain.startsWith('*') ? ['owner'] : []);
    const text = expect.stringContaining('the app owner');
    const answers = await cluster.offer('guest', { routes: [{ domain, path: '/a', process: 'web' }] });
    expect(answers).toMatchObject([{ refusal: text }, { error: text }]);
  });
});

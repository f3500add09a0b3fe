import { describe, expect, it } from 'vitest';
import type { InstanceFacts } from '../../src/apps/host/facts.ts';
import type { Release } from '../../src/apps/model/release.ts';
import { appsStateOf } from '../../src/apps/model/state.ts';
import { narrowRound } from '../../src/apps/policy/narrow.ts';
import { hashJson } from '../../src/base/canonical-json.ts';
import { type JsonObject, objectOf } from '../../src/base/json.ts';
import { seeded } from '../../src/base/random.ts';
import { runNarrowed } from '../../src/verwalter/round/narrow-round.ts';
import { ModelCluster, processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { isThorough } from '../support/thorough.ts';

const range = { min: 1, max: 3, requests: 10 };
const kinds: Record<string, (image: string) => Partial<Release>> = {
  plain: () => ({}),
  other: (image) => ({ processes: { web: processOf(image, { instances: 2 }), queue: processOf(image) } }),
  files: () => ({ static: { '/assets': '/public' }, redirects: ['www.files.test'] }),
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
  /** The apps that Lua has seen in the last round. */
  seen: string[] = [];

  override input(buttons: readonly object[]) {
    const { hosts, ...rest } = super.input(buttons);
    const withIds = Object.entries(objectOf(hosts)).map(([id, facts]) => [id, { ...objectOf(facts), id }]);
    return { ...rest, hosts: Object.fromEntries(withIds) };
  }

  override async round(...buttons: readonly object[]) {
    const input = { ...this.input(buttons), now: this.nowMs + 1_000 };
    const narrowed = this.last && narrowRound(this.last, input);
    const answers = await super.round(...buttons);
    this.last = input;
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
    if (runs === 1) this.narrowed++;
    return answers;
  }

  deploy(app: string, image: string, more = {}) {
    return this.round({ ...this.upload(releaseOf(image, { app, ...kinds[app]?.(image) })), ...more });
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
  for (const [index, host] of hosts.entries()) host.more = { level: 3, ...(index === 1 && { router: undefined }) };
  const press = (action: string, more = {}) => cluster.round({ role: oneOf(Object.keys(kinds)), action, ...more });
  const report = (value: InstanceFacts) => facts.set(oneOf([...oneOf(hosts).running.keys()]), value);
  const steps: ((step: number) => unknown)[] = [
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `v${step}`),
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `v${step}`),
    (step) => cluster.deploy(oneOf(Object.keys(kinds)), `bad${step}`),
    (step) => cluster.deploy('heir', `v${step}`, { takeFrom: ['plain'] }),
    () => press('scale', { process: 'web', instances: oneOf([0, 1, 2, 6]) }),
    () => press(oneOf(['restart', 'rollback', 'pause', 'resume', 'stop', 'start', 'remove'])),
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

describe('a round without the settled apps', { timeout: 120_000 }, () => {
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
    await cluster.deploy('plain', 'v2');
    const before = cluster.narrowed;
    await cluster.rounds(3);
    expect([cluster.seen, cluster.narrowed - before]).toEqual([['plain'], 3]);
  });
});

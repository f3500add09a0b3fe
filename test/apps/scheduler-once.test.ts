import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { appFindings } from '../../src/agent/problems/apps.ts';
import type { InstanceFacts } from '../../src/apps/model/host-facts.ts';
import { readyText } from '../../src/apps/model/process-text.ts';
import type { Release, ReleaseProcess } from '../../src/apps/model/release.ts';
import { hasProblem } from '../../src/cli/apps/status-text.ts';
import { processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { isThorough } from '../support/thorough.ts';
import { ready, Shop } from './scheduled.ts';

type More = Partial<ReleaseProcess>;

const oneOff = (image: string, more: More = {}) =>
  processOf(image, { once: true, port: 'none', check: 'none', instances: 1, ...more });
const service = (image: string, more: More = {}) => processOf(image, { ownEnviron: true, instances: 1, ...more });

/** fix → db → migrate → web, and a bucket that nobody waits for. */
function stack(id: string, images: { db?: string; web?: string } = {}, more: Partial<Release> = {}): Release {
  const processes = {
    fix: oneOff('busybox', { volumes: ['data'] }),
    db: service(images.db ?? 'pg', { volumes: ['data'], after: ['fix'] }),
    migrate: oneOff(id, { after: ['db'] }),
    web: service(images.web ?? id, { volumes: ['uploads'], after: ['migrate'] }),
    minio: service('minio'),
    bucket: oneOff('mc', { after: ['minio'] }),
  };
  return releaseOf(id, { processes, ...more });
}

const ok = { result: { ok: true, text: 'ended with code 0' } };

class Stack extends Shop {
  /** By process. Other one-offs succeed at once. */
  facts: Record<string, InstanceFacts> = {};
  /** The containers in the order of their starts. */
  started: string[] = [];

  override behave = (_: string, name: string): InstanceFacts => {
    const process = name.replace(/^shop\/|-r\d+-\d+$/g, '');
    return this.facts[process] ?? (/^(fix|migrate|bucket|prepare)$/.test(process) ? ok : ready);
  };

  /** A host keeps its id when it becomes the leader. */
  override input(buttons: readonly object[]) {
    return { ...super.input(buttons), current_id: this.leader };
  }

  override async round(...buttons: readonly object[]) {
    const containers = () =>
      [...this.hosts].flatMap(([host, { running }]) => [...running.keys()].map((key) => `${key} ${host}`));
    const before = containers();
    const answers = await super.round(...buttons);
    const added = containers().filter((each) => !before.includes(each));
    this.started.push(...added.map((each) => each.replace(/^shop\/|-\d+ .*$/g, '')));
    return answers;
  }

  async begin(release: Release, rounds = 12) {
    this.started = [];
    await this.round(this.upload(release));
    await this.rounds(rounds);
  }

  async rounds(count: number) {
    for (let round = 0; round < count; round++) await this.round();
  }

  startsOf(pattern: RegExp): string[] {
    return this.started.filter((name) => pattern.test(name));
  }

  get texts() {
    return Object.fromEntries(this.view.processes.map((each) => [each.name, readyText(each)]));
  }
}

async function stackWith(release: Release, hosts = 3): Promise<Stack> {
  const shop = new Stack(hosts);
  expect(await shop.deploy(release)).toMatchObject({ outcome: 'done' });
  return shop;
}

describe('a one-off', () => {
  it('runs in the order of its graph, and then counts as done', async () => {
    const shop = await stackWith(stack('a'));
    expect(shop.startsOf(/fix|db|migrate|web/)).toEqual(['fix-r1', 'db-r1', 'migrate-r1', 'web-r1']);
    expect(shop.startsOf(/minio|bucket/)).toEqual(['minio-r1', 'bucket-r1']);
    expect(shop.running()).toEqual(['db-r1', 'minio-r1', 'web-r1']);
    expect(shop.texts).toMatchObject({ fix: 'once, done', migrate: 'once, done', web: '1 of 1' });
    expect(shop.view.updates[0]?.steps[0]).toMatchObject({
      name: 'once',
      text: expect.stringContaining('migrate: done on h'),
    });
    expect(hasProblem(shop.view)).toBe(false);
    expect(appFindings({ apps: { host: [], router: [], state: shop.state, held: shop.state } })).toEqual([]);
    for (const action of ['scale', 'restart'])
      expect(await shop.press(action, { process: 'migrate', instances: 2 })).toMatchObject({
        error: expect.stringContaining('is a one-off'),
      });
  });

  it('runs again in each deployment, after the new database and before the old dependant stops', async () => {
    const shop = await stackWith(stack('a'));
    shop.facts.migrate = { ready: true };
    await shop.begin(stack('b', { db: 'pg2' }));
    expect(shop.running()).toEqual(['db-r2', 'migrate-r2', 'minio-r1', 'web-r1']);
    expect(shop.texts).toMatchObject({ fix: 'once, done', migrate: 'once, running' });
    shop.facts = {};
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect(shop.startsOf(/fix|db|migrate|web/)).toEqual(['fix-r2', 'db-r2', 'migrate-r2', 'web-r2']);
    await shop.begin(stack('c', { db: 'pg2', web: 'b' }));
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect(shop.started.sort()).toEqual(['bucket-r3', 'fix-r3', 'migrate-r3']);
  });

  it('waits until no old instance of a process before it gets connections', async () => {
    const of = (id: string) =>
      releaseOf(id, { processes: { web: service(id), migrate: oneOff(id, { after: ['web'] }) } });
    const shop = await stackWith(of('a'));
    await shop.deploy(of('b'));
    expect(shop.history.find((names) => names.includes('migrate-r2'))).toEqual(['migrate-r2', 'web-r2']);
  });

  it('does not run in a rollback, a restart or after the loss of a host', async () => {
    const shop = await stackWith(stack('a'));
    await shop.deploy(stack('b', { db: 'pg2' }));
    shop.started = [];
    await shop.press('rollback');
    expect(await shop.settle()).toMatchObject({ outcome: 'done', release: 1 });
    await shop.press('restart');
    await shop.settle();
    const [lost] = shop.hostsOf('minio');
    shop.leader = lost === 'h1' ? 'h2' : 'h1';
    shop.host(lost).isDead = true;
    await shop.settle();
    expect(shop.startsOf(/minio/)).toHaveLength(2);
    expect(shop.startsOf(/web/)).toHaveLength(2);
    expect(shop.startsOf(/fix|migrate|bucket/)).toEqual([]);
  });

  it.each([
    [{ result: { ok: false, text: 'ended with code 3' } }, /^migrate on h\d ended with code 3$/],
    [{ ready: true } as const, /^migrate on h\d has not ended within 60 s \(limit: update.ready-within\)$/],
  ])('fails the update and leaves the old dependant running: %j', async (facts, text) => {
    const shop = await stackWith(stack('a'));
    shop.facts.migrate = facts;
    const failure = { text: expect.stringMatching(text), container: expect.stringContaining('migrate-r2') };
    expect(await shop.deploy(stack('b', { db: 'pg2' }))).toMatchObject({ outcome: 'failed', failure });
    expect(shop.history.filter((names) => !names.includes('web-r1'))).toEqual([]);
    expect(shop.running()).toEqual(['db-r1', 'minio-r1', 'web-r1']);
  });

  it('leaves its dependants their full time after a long run', async () => {
    const slow = (id: string) => {
      const { processes } = stack(id);
      const migrate = oneOff(id, { after: ['db'], update: { ...processOf(id).update, readyWithinMs: 3_600_000 } });
      return releaseOf(id, { processes: { ...processes, migrate, bucket: oneOff('mc', { after: ['web'] }) } });
    };
    const shop = await stackWith(slow('a'));
    shop.facts.migrate = { ready: true };
    await shop.begin(slow('b'));
    shop.nowMs += 3_000_000;
    await shop.round();
    shop.facts = {};
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
  });

  it('fails the update if an unchanged process before it does not become ready', async () => {
    const shop = await stackWith(stack('a'));
    shop.facts.minio = {};
    expect(await shop.deploy(stack('b'))).toMatchObject({
      failure: { text: 'bucket has waited 11 minutes for minio (limit: 10 minutes plus update.ready-within of minio)' },
    });
  });

  it('runs once although the leader changes in every round', async () => {
    const shop = await stackWith(stack('a'));
    await shop.begin(stack('b', { db: 'pg2' }), 0);
    for (let round = 0; round < 100 && shop.view.updates[0]?.outcome === 'running'; round++) {
      shop.leader = `h${1 + (round % 3)}`;
      await shop.round();
    }
    expect(shop.view.updates[0]).toMatchObject({ outcome: 'done', failure: null });
    expect(shop.startsOf(/fix|migrate|bucket/).sort()).toEqual(['bucket-r2', 'fix-r2', 'migrate-r2']);
  });

  it('is not repeated if its host is lost', async () => {
    const of = (id: string) =>
      releaseOf(id, { processes: { migrate: oneOff(id), web: service(id, { after: ['migrate'] }) } });
    const shop = await stackWith(of('a'));
    shop.facts.migrate = { ready: true };
    await shop.begin(of('b'), 4);
    shop.host(shop.hostsOf('migrate')[0]).isDead = true;
    expect(await shop.settle()).toMatchObject({ outcome: 'failed' });
    expect(shop.startsOf(/r2/)).toEqual(['migrate-r2']);
    expect(shop.running()).toEqual(['web-r1']);
  });

  it('waits for the run of a superseded update', async () => {
    const shop = await stackWith(stack('a'));
    shop.facts.migrate = { ready: true };
    await shop.begin(stack('b'));
    await shop.begin(stack('c'));
    expect(shop.running()).toEqual(['db-r1', 'migrate-r2', 'minio-r1', 'web-r1']);
    expect(shop.view.updates[0]?.steps[0]?.text).toContain('migrate: waits for the end of its previous run');
    shop.facts = {};
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect(shop.startsOf(/migrate/)).toEqual(['migrate-r3']);
  });

  it('runs before prepare only if a database needs it', async () => {
    const { processes } = stack('a');
    const more = { prepare: programOf('a'), processes: { ...processes, web: service('a', { after: ['migrate'] }) } };
    const shop = await stackWith(stack('a', {}, more));
    expect(shop.startsOf(/fix|db|prepare|migrate|web/)).toEqual([
      'fix-r1',
      'db-r1',
      'prepare-r1',
      'migrate-r1',
      'web-r1',
    ]);
    await shop.begin(
      stack('b', {}, { ...more, prepare: programOf('b'), processes: { ...more.processes, cache: service('redis') } }),
      0,
    );
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect(shop.startsOf(/cache/)).toEqual(['cache-r2']);
  });

  it('may be the only process and the only user of a volume, and may become a lasting process', async () => {
    const of = (id: string, migrate: ReleaseProcess) => releaseOf(id, { routes: [], processes: { migrate } });
    const shop = await stackWith(of('a', oneOff('a', { volumes: ['seed'] })));
    expect(shop.state.apps.shop?.volumes).toEqual({ seed: expect.any(String) });
    shop.facts.migrate = ready;
    expect(await shop.deploy(of('b', service('b', { volumes: ['seed'] })))).toMatchObject({ outcome: 'done' });
    expect(shop.running()).toEqual(['migrate-r2']);
    shop.behave = (_, name) => (name.includes('r3') ? ok : ready);
    expect(await shop.deploy(of('c', oneOff('c', { volumes: ['seed'] })))).toMatchObject({ outcome: 'done' });
    expect(shop.running()).toEqual([]);
  });

  it('is refused if no host suits it', async () => {
    const shop = new Stack(1);
    const release = releaseOf('a', { routes: [], processes: { migrate: oneOff('a', { labels: { disk: 'ssd' } }) } });
    expect(await shop.round(shop.upload(release))).toMatchObject([
      { error: expect.stringContaining('label disk is unset') },
    ]);
  });
});

describe('any graph of one-offs and lasting processes', () => {
  const node = fc.record({
    once: fc.boolean(),
    after: fc.uniqueArray(fc.nat(4), { maxLength: 2 }),
    volumes: fc.subarray(['x', 'y']),
    image: fc.constantFrom('one', 'two'),
  });
  const graph = fc.record({ nodes: fc.array(node, { minLength: 2, maxLength: 5 }), hasPrepare: fc.boolean() });

  it('replaces any other, and runs each one-off once and after the new processes before it', {
    timeout: 600_000,
  }, async () => {
    const property = fc.property(graph, graph, async (first, second) => {
      const shop = new Stack(1);
      shop.behave = (_, name) => (shop.state.apps.shop?.instances[name.replace('shop/', '')]?.kind ? ok : ready);
      for (const [index, { nodes, hasPrepare }] of [first, second].entries()) {
        const all = nodes.map(({ once, after, volumes, image }, at) =>
          (once ? oneOff : service)(image, {
            volumes,
            after: after.filter((each) => each < at).map((each) => `p${each}`),
          }),
        );
        const processes = Object.fromEntries(all.map((process, at) => [`p${at}`, process]));
        const id = `id${index}`;
        const number = `r${index + 1}`;
        shop.started = [];
        const release = releaseOf(id, { processes, routes: [], ...(hasPrepare && { prepare: programOf(id) }) });
        expect(await shop.deploy(release)).toMatchObject({ outcome: 'done', failure: null });
        expect(shop.started).toEqual([...new Set(shop.started)]);
        const position = (name: string): number => shop.started.indexOf(`${name}-${number}`);
        for (const [name, { once, after = [] }] of Object.entries(processes)) {
          if (once) expect(position(name)).toBeGreaterThanOrEqual(0);
          const ordered = position(name) < 0 ? [] : after.filter((other) => once || processes[other]?.once);
          for (const other of ordered) expect(position(other)).toBeLessThan(position(name));
        }
        expect(shop.running()).toHaveLength(all.filter(({ once }) => !once).length);
      }
    });
    await fc.assert(property, { numRuns: isThorough ? 200 : 10 });
  });
});

describe('an instance with restart: on-failure that has exited with 0', () => {
  it('is finished until the user restarts it', async () => {
    const shop = new Stack(3);
    shop.facts.task = { ready: true, finished: true };
    const of = (id: string) =>
      releaseOf(id, {
        processes: { task: service(id, { restart: 'on-failure' }), web: service(id, { after: ['task'] }) },
      });
    for (const id of ['a', 'b']) expect(await shop.deploy(of(id))).toMatchObject({ outcome: 'done' });
    expect(shop.running()).toEqual(['web-r2']);
    expect(shop.view.updates[0]?.steps[0]?.text).toMatch(/^task: finished, on h/);
    expect(shop.texts.task).toBe('finished');
    expect(hasProblem(shop.view)).toBe(false);
    const host = shop.view.processes.find(({ name }) => name === 'task')?.instances[0]?.host;
    shop.leader = host === 'h1' ? 'h2' : 'h1';
    shop.host(host).isDead = true;
    await shop.settle();
    expect(shop.startsOf(/task/)).toEqual(['task-r1', 'task-r2']);
    await shop.press('restart', { process: 'task' });
    await shop.settle();
    expect(shop.startsOf(/task/)).toHaveLength(3);
    expect(shop.texts.task).toBe('finished');
  });
});

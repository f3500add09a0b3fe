// What the scheduler passes to each program: secrets, names, limits, and the knowledge whether it listens.
import { describe, expect, it } from 'vitest';
import { localInstances } from '../../src/apps/host/containers.ts';
import { endText } from '../../src/apps/host/instance-facts.ts';
import { hintsFor } from '../../src/apps/model/hints.ts';
import type { InstanceFacts } from '../../src/apps/model/host-facts.ts';
import type { Release, ReleaseProcess } from '../../src/apps/model/release.ts';
import { appView } from '../../src/apps/views/view.ts';
import { failedEnd } from '../../src/lithos/tree/status.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { ready, Shop, shopWith } from './scheduled.ts';

const service = (image: string, more: Partial<ReleaseProcess> = {}) =>
  processOf(image, { ownEnviron: true, instances: 1, ...more });

/** The process config of an instance on h1. */
function configOf(shop: Shop, instance: string): Record<string, unknown> | undefined {
  type Nodes = { h1: { roles: { shop: { processes: Record<string, Record<string, unknown>> } } } };
  const { nodes } = shop.parents[0] ?? {};
  return Object.entries((nodes as Nodes).h1.roles.shop.processes).find(([name]) => name.startsWith(instance))?.[1];
}

describe('secrets of a program', () => {
  const file = { mode: 0o400, user: 5, group: 6 };
  const processes = {
    web: service('w', {
      secrets: ['*', 'SHARED', 'UNSET'],
      sealed: { OWN: 'own', SHARED: 'default', UNSET: 'fallback' },
    }),
    db: service('d', {
      secrets: ['SHARED'],
      secretFiles: { '/run/key': { secret: 'KEY', ...file }, '/run/own': { sealed: 'bytes', base64: true, ...file } },
      sealedWords: { word: 'text' },
    }),
    cache: service('c', { secrets: [] }),
  };
  const secrets = { SHARED: 's', KEY: 'k', OTHER: 'o' };
  const of = (id: string, more: Release['secrets'] = {}) =>
    releaseOf(id, { processes, secrets: { ...secrets, ...more } });

  it('include with "*" one that a variable refers to, but not the password of a database', async () => {
    const web = service('w', { secrets: ['*'], references: { URL: ['KEY', 'OTHER'] } });
    const db = service('d', { secrets: [], database: { engine: 'postgres', password: 'KEY' } });
    const shop = await shopWith(releaseOf('a', { processes: { web, db }, secrets }), 1);
    expect(Object.keys(configOf(shop, 'web-r1')?.['secret-environ'] ?? {}).sort()).toEqual(['OTHER', 'SHARED']);
  });

  it('are those that it names', async () => {
    const shop = await shopWith(of('a'), 1);
    expect(configOf(shop, 'web-r1')?.['secret-environ']).toEqual({
      OWN: 'own',
      SHARED: 's',
      UNSET: 'fallback',
      OTHER: 'o',
    });
    expect(configOf(shop, 'db-r1')?.['secret-environ']).toEqual({ SHARED: 's' });
    expect(configOf(shop, 'db-r1')).toMatchObject({
      'secret-files': {
        '/run/key': { sealed: 'k', base64: false, ...file },
        '/run/own': { sealed: 'bytes', base64: true },
      },
      'secret-words': { word: 'text' },
    });
    expect(configOf(shop, 'cache-r1')).not.toHaveProperty('secret-environ');
    expect(configOf(shop, 'cache-r1')?.environ).toEqual({});
  });

  it('restart only their users', async () => {
    const shop = await shopWith(of('a'), 1);
    await shop.deploy(of('b', { OTHER: 'new' }));
    expect(shop.running()).toEqual(['cache-r1', 'db-r1', 'web-r2']);
    const next = of('c', { OTHER: 'new', KEY: 'new' });
    await shop.deploy({ ...next, processes: { ...processes, added: service('x', { secrets: [] }) } });
    expect(shop.running()).toEqual(['added-r3', 'cache-r1', 'db-r3', 'web-r2']);
  });

  it('must be set if a file needs them', async () => {
    const shop = new Shop(1);
    expect(await shop.round(shop.upload(releaseOf('a', { processes })))).toMatchObject([
      {
        error:
          'db needs the secret KEY for the file /run/key, but it is not set. To set it: stellwerk secrets set shop KEY',
      },
    ]);
  });
});

describe('the host name of a process with a volume', () => {
  const of = (image: string) =>
    releaseOf(image, { processes: { web: service(image), mq: service(image, { volumes: ['queues'] }) } });
  const stems = (shop: Shop) => ['mq', 'web'].map((name) => configOf(shop, name)?.['hostname-stem']);

  it('derives from the name of the process', async () => {
    const shop = new Shop(1);
    await shop.deploy(of('a'));
    await shop.deploy(of('b'));
    expect([shop.running(), stems(shop)]).toEqual([
      ['mq-r2', 'web-r2'],
      ['mq', undefined],
    ]);
  });

  it('stays that of the instance which ran at the upgrade, until the volume is deleted', async () => {
    const shop = await shopWith(of('a'), 1);
    await shop.deploy(of('b'));
    shop.storeInFirstFormat('hostname_stem', 'hostname_stems', 'hostname-stem');
    const before = configOf(shop, 'mq');
    const [name] = Object.keys(shop.state.apps.shop!.instances).filter((each) => each.startsWith('mq-r2'));
    await shop.settle();
    expect(configOf(shop, 'mq')?.['hostname-stem']).toBe(before?.['hostname-stem']);
    await shop.deploy(of('c'));
    expect(stems(shop)).toEqual([name, undefined]);
    await shop.press('remove');
    await shop.settle();
    await shop.deploy(of('d'));
    expect(stems(shop)).toEqual([name, undefined]);
    await shop.press('remove', { volumes: true });
    await shop.settle();
    await shop.deploy(of('e'));
    expect(stems(shop)).toEqual(['mq', undefined]);
  });
});

describe('the variables about the app', () => {
  const environTemplates = { VERSION: `\${STELLWERK_STAGE} \${STELLWERK_RELEASE} \${STELLWERK_COMMIT}` };
  const of = (id: string, domain: string, more: Partial<Release> = {}) =>
    releaseOf(id, {
      routes: [
        { domain: '*.shop.test', path: '/' },
        { domain, path: '/', process: 'web' },
      ],
      tls: 'auto',
      commit: id,
      processes: {
        web: processOf('w', { instances: 1 }),
        asking: service('w', { environTemplates }),
        cache: service('c', { environTemplates, volumes: ['keys'], pulled: 'redis@sha256:0' }),
        db: processOf('d', { volumes: ['data'], environTemplates }),
      },
      ...more,
    });
  const environOf = (shop: Shop, name: string) => configOf(shop, name)?.environ;

  it.each([
    ['a.shop.test', 'auto', 'https'],
    ['a.b.shop.test', 'auto', 'http'],
    ['a.shop.test', 'off', 'http'],
  ] as const)('follow an own wildcard certificate for %s with tls: %s', async (domain, tls, scheme) => {
    const shop = new Shop(1);
    shop.host('h1').more = { certified: { '*.shop.test': true } };
    const update = await shop.deploy(of('a', domain, { tls }));
    expect(environOf(shop, 'web')).toMatchObject({ STELLWERK_URL: `${scheme}://${domain}` });
    expect(update?.steps.at(-1)?.text).toContain(`${scheme}://${domain}`);
  });

  it.each(['off', 'auto'] as const)('have the address of a proxy in front of the routers with tls: %s', async (tls) => {
    const shop = new Shop(1);
    shop.host('h1').more = { fronted: true, acme: true, router: 8080, https: 8443 };
    const update = await shop.deploy(of('a', 'shop.test', { tls }));
    expect(environOf(shop, 'web')).toMatchObject({ STELLWERK_URL: 'https://shop.test' });
    const details = { certificates: () => [], httpsPort: 8443, isFronted: true, volumeBytes: () => null, warnings: [] };
    expect(appView(shop.state, shop.state.apps.shop!, details).urls).toContain('https://shop.test');
    expect(update?.steps.at(-1)?.text).toContain('https://shop.test');
  });

  it('restart the processes that get them, but no database', async () => {
    const shop = new Shop(1);
    shop.host('h1').more = { acme: true, https: 8443 };
    await shop.deploy(of('a', 'shop.test'));
    expect(environOf(shop, 'web')).toMatchObject({
      STELLWERK_URL: 'https://shop.test:8443',
      STELLWERK_DOMAIN: 'shop.test',
    });
    expect(environOf(shop, 'db')).not.toHaveProperty('STELLWERK_URL');
    await shop.deploy(of('b', 'shop.test'));
    expect(shop.running()).toEqual(['asking-r2', 'cache-r1', 'db-r1', 'web-r1']);
    expect(environOf(shop, 'asking')).toEqual({ VERSION: 'production 2 b' });
    await shop.deploy(of('c', 'other.test', { tls: 'off' }));
    expect(shop.running()).toEqual(['asking-r3', 'cache-r1', 'db-r1', 'web-r3']);
    expect(environOf(shop, 'web')).toMatchObject({ STELLWERK_URL: 'http://other.test' });
    expect(environOf(shop, 'db')).toMatchObject({ VERSION: 'production 1 a' });
  });

  it('change no instance that has started before the upgrade', async () => {
    const plain = { processes: { web: processOf('w', { instances: 1 }) } };
    const shop = await shopWith(of('a', 'shop.test', plain), 1);
    shop.storeInFirstFormat('variables');
    await shop.settle();
    const before = environOf(shop, 'web');
    expect(before).not.toHaveProperty('STELLWERK_URL');
    await shop.settle();
    await shop.deploy(of('b', 'other.test', plain));
    expect([shop.running().at(-1), environOf(shop, 'web')]).toEqual(['web-r1', before]);
  });
});

describe('aliases', () => {
  const of = (id: string, image: string, web: readonly string[], db: readonly string[]) =>
    releaseOf(id, { processes: { web: service(image, { aliases: web }), db: service('pg', { aliases: db }) } });

  it('change without a restart, and a new instance has those of its release', async () => {
    const shop = await shopWith(of('a', 'a', ['Both'], ['Both', 'moved']), 1);
    await shop.round(shop.upload(of('b', 'b', ['moved', 'new'], [])));
    expect(configOf(shop, 'web-r2')?.aliases).toEqual({ web: ['moved', 'new'] });
    expect(configOf(shop, 'db-r1')?.aliases).toEqual({ web: ['Both', 'new'], db: ['Both', 'moved'] });
    await shop.settle();
    expect(configOf(shop, 'db-r1')?.aliases).toEqual({ web: ['moved', 'new'] });
    expect(configOf(shop, 'db-r1')?.['own-name']).toBe('db');
  });
});

describe('the time for which a new instance may not listen', () => {
  async function waitOf(
    more: Partial<ReleaseProcess>,
    old: typeof ready | { ready: true },
  ): Promise<readonly unknown[]> {
    const of = (id: string) =>
      releaseOf(id, { routes: [], processes: { api: service(id, { check: 'auto', ...more }) } });
    const shop = new Shop(1);
    const wait = (release: number) =>
      localInstances(shop.state, 'h1').find(({ instance }) => instance.release === release)?.process?.portWaitMs;
    shop.behave = (image) => (image === 'a' ? old : {});
    await shop.round(shop.upload(of('a')));
    const first = wait(1);
    await shop.settle();
    await shop.round(shop.upload(of('b')));
    for (let round = 0; round < 5; round++) await shop.round();
    return [first, wait(2)];
  }

  it('is most of ready-within if its predecessor has listened, even if that has stopped first', async () => {
    expect(await waitOf({}, ready)).toEqual([2_000, 45_000]);
    expect(await waitOf({ volumes: ['data'] }, ready)).toEqual([10_000, 45_000]);
  });

  it('is short for a known worker, unless no watch follows', async () => {
    expect(await waitOf({ volumes: ['data'] }, { ready: true })).toEqual([10_000, 500]);
    expect(await waitOf({ update: { ...processOf('a').update, watchMs: 0 } }, { ready: true })).toEqual([2_000, 2_000]);
  });
});

describe('a memory limit other than the reservation', () => {
  it.each([
    [2 ** 30, 'Raise memory-limit, which is 1'],
    ['none' as const, 'has no memory limit'],
  ])('is in the view and in the hints: %s', async (memoryLimit, text) => {
    const program = service('a', { memoryLimit });
    const shop = await shopWith(releaseOf('a', { processes: { web: program } }), 1);
    expect(shop.view.processes).toMatchObject([{ memory: 2 ** 29, memoryLimit }]);
    const end = endText({ ...failedEnd('', '', 0), failure: null, oomKilled: true }, memoryLimit);
    expect(hintsFor({ app: 'shop', name: 'web', end, cause: { code: 'out-of-memory' }, output: [], program })).toEqual([
      expect.stringContaining(text),
    ]);
  });
});

describe('a service that ends while another one starts', () => {
  const of = (more: Partial<Release> = {}) =>
    releaseOf('a', {
      source: 'compose',
      processes: { web: service('w'), search: service('s', { check: 'auto' }) },
      ...more,
    });
  const ended = (ends: number) => ({ ends, last_end: 'with code 1', detail: 'has ended with code 1' });

  async function outcomeOf(release: Release, ...stages: readonly (readonly [InstanceFacts, InstanceFacts])[]) {
    const shop = new Shop(1);
    await shop.round(shop.upload(release));
    for (const [web, search] of stages) {
      shop.behave = (image) => (image === 'w' ? web : search);
      for (let count = 0; count < 3; count++) await shop.round();
    }
    const update = await shop.settle();
    return update?.failure?.text ?? update?.outcome;
  }

  it.each([{}, { ready: true }] as const)('starts again until that one listens, which is %j', async (search) => {
    expect(
      await outcomeOf(
        of(),
        [ended(5), search],
        [ended(6), ready],
        [{ ...ended(6), ...ready, detail: undefined }, ready],
      ),
    ).toBe('done');
    expect(await outcomeOf(of(), [ended(5), search], [ended(8), ready])).toContain('has ended 8 times');
    expect(await outcomeOf(of(), [ended(5), search])).toContain('limit: update.ready-within');
  });

  it('is reported with its end if the time is over during its next start', async () => {
    const starting = { ...ended(1), detail: 'does not listen yet' };
    expect(await outcomeOf(of(), [starting, ready])).toContain('it has ended with code 1 (limit');
  });

  it('fails at once if the other one ends too, or outside Compose', async () => {
    expect(await outcomeOf(of(), [ended(3), ended(1)])).toContain('has ended 3 times');
    const { source: _, ...manifest } = of();
    expect(await outcomeOf(manifest, [ended(3), {}])).toContain('has ended 3 times');
  });
});

// The actions with which `stellwerk db upgrade` stops an app, copies its database and switches to the copy.

import { describe, expect, it } from 'vitest';
import { lastUpTo } from '../../src/apps/storage/model/choose.ts';
import { volumesView } from '../../src/apps/storage/model/view.ts';
import { databaseIn, repairedRelease } from '../../src/features/databases/agent/select.ts';
import { serverOf } from '../../src/features/databases/agent/server.ts';
import { processOf, programOf, releaseOf } from '../support/model-cluster.ts';
import { Shop } from './scheduled.ts';

const withVersion = (version: string) =>
  releaseOf(`v${version}`, {
    processes: {
      web: processOf('a', { instances: 1, after: ['db'] }),
      db: processOf(`pg${version}`, {
        volumes: [`db-${version}`],
        database: { engine: 'postgres', version, password: 'DB_PASSWORD' },
      }),
    },
    ...(version === '18' && { prepare: programOf('a') }),
  });

async function duringCopy() {
  const shop = new Shop(3);
  await shop.deploy(withVersion('17'));
  const { release } = shop.upload(withVersion('18')) as { release: string };
  const isolate = (wish: string | number) =>
    shop.press('run-isolated', {
      release: wish,
      process: 'db',
      host: shop.state.apps.shop?.volumes['db-17'],
      token: `${wish}`,
    });
  expect(await isolate(1)).toMatchObject({ error: expect.stringContaining('still has the volume'), retry: true });
  expect(await isolate(release)).toMatchObject({ release: 2 });
  await shop.press('stop', { token: 'own', reason: 'the upgrade of db' });
  await shop.settle();
  expect(await isolate(1)).toMatchObject({ release: 1 });
  await shop.settle();
  expect([shop.running(), shop.remote('db')]).toEqual([['run-r1', 'run-r2'], {}]);
  shop.history = [];
  return { shop, change: { release, from: 1, token: 'own' } };
}

it('the volume of an upgrade keeps the name of its lease between two containers', async () => {
  const shop = new Shop(3);
  await shop.deploy(withVersion('17'));
  const { release } = shop.upload({ ...withVersion('18'), storage: { 'db-18': { failover: 'auto' } } }) as {
    release: string;
  };
  const lease = () => shop.state.apps.shop?.identities['db-18']?.lease;
  const isolate = (token: string) =>
    shop.press('run-isolated', { release, process: 'db', host: shop.state.apps.shop?.volumes['db-17'], token });
  const { container } = (await isolate('first')) as { container: string };
  await shop.settle();
  const first = lease();
  await shop.press('end-run', { container });
  await shop.settle();
  expect([first, lease()]).toEqual([expect.any(String), undefined]);
  await isolate('second');
  await shop.settle();
  expect(lease()).toBe(first);
});

describe('a stop with a token', () => {
  it('ends with a switch, which runs no prepare and never two servers on a volume', async () => {
    const { shop, change } = await duringCopy();
    expect(await shop.press('switch', change)).toMatchObject({ release: 2, update: expect.any(Number) });
    expect(await shop.settle()).toMatchObject({ outcome: 'done' });
    expect([shop.view.stopped, shop.hostsOf('db').length, shop.running().join()]).toEqual([
      undefined,
      1,
      expect.stringMatching(/^db-r\d,web-r\d$/),
    ]);
    expect(shop.history.map(String).filter((names) => /prepare|db-r1|db-.*run-r2/.test(names))).toEqual([]);
    for (const [action, wish] of [
      ['rollback', {}],
      ['deploy', { release: 'v17' }],
    ] as const)
      expect(await shop.press(action, wish)).toMatchObject({
        error: expect.stringContaining('has another version of db'),
      });
  });

  it('leaves no snapshot from before the switch to a restore by time', async () => {
    const { shop, change } = await duringCopy();
    const duringMs = shop.nowMs - 1;
    await shop.press('switch', change);
    await shop.settle();
    const { id, generation, host } = shop.state.apps.shop!.identities!['db-18']!;
    const snapshots = [duringMs, shop.nowMs].map((atMs) => ({
      id: `${atMs}`,
      atMs,
      reason: 'auto',
      marks: [],
      holds: [],
      volume: { id, generation },
      removedAtMs: null,
    }));
    const list = { volumes: { 'shop/db-18': { live: null, snapshots } } };
    const volume = volumesView(shop.state, new Map([[host, list as never]]), 'shop').volumes.at(-1)!;
    expect([lastUpTo(volume, duringMs), lastUpTo(volume, shop.nowMs)?.snapshot.atMs, volume.filled?.from]).toEqual([
      null,
      shop.nowMs,
      'db-17',
    ]);
  });

  it('ends by itself without renewals, and then refuses the switch', async () => {
    const { shop, change } = await duringCopy();
    shop.nowMs += 100_000;
    await shop.press('keep-stopped', { token: 'own' });
    shop.nowMs += 100_000;
    await shop.settle();
    expect(shop.view.stopped).toMatchObject({ reason: 'the upgrade of db' });
    shop.nowMs += 21_000;
    await shop.settle();
    expect(shop.running()).toEqual(['db-r1', 'web-r1']);
    for (const action of ['switch', 'keep-stopped'])
      expect(await shop.press(action, change)).toMatchObject({ error: expect.stringContaining('has ended') });
  });

  it('lasts if somebody stops the app as well', async () => {
    const { shop, change } = await duringCopy();
    await shop.press('stop');
    await shop.press('start', { token: 'own' });
    expect(await shop.press('switch', change)).toHaveProperty('error');
    shop.nowMs += 300_000;
    await shop.settle();
    expect(shop.running()).toEqual([]);
  });
});

it('a shell gets the volume of a database whose first deployments have failed', async () => {
  const shop = new Shop(1);
  shop.behave = (_, name) => (name.includes('db-') ? { ends: 3, last_end: 'with code 1' } : { ready: true });
  for (const version of ['16', '17'])
    expect(await shop.deploy(withVersion(version))).toMatchObject({ outcome: 'failed' });
  const host = shop.state.apps.shop?.volumes['db-17'];
  await shop.press('run-isolated', {
    release: repairedRelease(shop.view),
    process: 'db',
    host,
    token: 'a',
    idle: true,
  });
  await shop.settle();
  expect([shop.running(), shop.view.runs[0]?.volumes]).toEqual([['run-r2'], ['db-17']]);
  expect(await shop.press('start', { token: 'a' })).not.toHaveProperty('error');
});

it('the commands name the shell while a database keeps ending', async () => {
  const [shop, release] = [new Shop(1), { ...withVersion('17'), app: 'shop' }];
  const trouble = () =>
    serverOf(() => expect.unreachable(), { ...databaseIn(release, 'db'), release, view: shop.view }).trouble;
  await shop.deploy(release);
  expect(trouble()).toBeUndefined();
  shop.behave = () => ({ ends: 3, last_end: 'with code 1', cause: { code: 'crashed' } });
  for (let round = 0; round < 3; round++) await shop.round();
  expect(trouble()).toContain('stellwerk db shell shop/db');
});

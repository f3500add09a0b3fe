import { describe, expect, it, vi } from 'vitest';
import { completeAction } from '../../../src/agent/apps/kept-actions.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import { nextFit } from '../../../src/features/databases/fit.ts';
import { databasesFirst, withKeptDatabases } from '../../../src/features/databases/own-release.ts';
import { processOf, programOf, releaseOf } from '../../support/model-cluster.ts';
import { Shop } from '../scheduled.ts';

function app(code: string, image: string, more: Partial<Release> = {}, version = '17'): Release {
  const db = processOf(image, {
    pulled: image,
    volumes: [`db-${version}`],
    database: { engine: 'postgres', version, password: 'DB_PASSWORD' },
  });
  return releaseOf(`${code}-${image}`, { processes: { web: processOf(code, { instances: 1 }), db }, ...more });
}
const prepare = programOf('a');
const limit = (limitBytes: number) => ({ storage: { 'db-17': { limitBytes } } });

describe('a database gets a release of its own', () => {
  it.each([
    ['with a new image before prepare', app('a', 'vector', { prepare, ...limit(1) }), true],
    ['with a higher limit before prepare', app('a', 'pg', { prepare, ...limit(2) }), true],
    ['with a new image before new code', app('b', 'vector'), true],
    ['if nothing else changes', app('a', 'vector'), false],
    ['if it stays as it is', app('b', 'pg', { prepare, ...limit(1) }), false],
    ['with another major version', app('b', 'next', { prepare }, '18'), false],
  ])('%s: %#', (_, next, expected) => {
    const serving = app('a', 'pg', limit(1));
    const processes = { web: serving.processes.web, db: next.processes.db };
    expect(databasesFirst(serving, next)?.release.processes).toEqual(expected ? processes : undefined);
  });
});

describe('a rollback', () => {
  it('keeps the image and the limit of a database, unless that has never become ready', () => {
    const [target, serving] = [app('a', 'pg', limit(1)), app('b', 'vector', limit(2))];
    const processes = { web: target.processes.web, db: serving.processes.db };
    expect(withKeptDatabases(target, serving, () => true)?.release).toMatchObject({ processes, ...limit(2) });
    expect(withKeptDatabases(target, serving, () => false)).toBeNull();
  });

  it('through a substitute restarts no database, happens once, and lets the next one go further back', async () => {
    const shop = new Shop(1);
    for (const each of [app('a', 'pg'), app('b', 'pg'), app('c', 'vector')]) await shop.deploy(each);
    const { release } = shop.upload(app('b', 'vector')) as { release: string };
    for (const _ of ['request', 'repetition']) {
      expect(await shop.press('rollback', { to: 2, substitute: release })).toMatchObject({ release: 4 });
      await shop.settle();
    }
    expect([shop.running(), shop.state.apps.shop?.previous]).toEqual([['db-r3', 'web-r4'], 1]);
  });

  it('gets no signed substitute for a distrusted release', async () => {
    const shop = new Shop(1);
    const releases = [app('a', 'pg'), app('b', 'vector')];
    for (const each of releases) await shop.deploy(each);
    const upload = vi.fn(async () => 'derived');
    const release = (_: unknown, number = 0) => releases[number - 1];
    const options = { state: () => shop.state, release, records: { all: () => new Map() }, upload };
    const button = { role: 'shop', action: 'rollback', to: 1 };
    expect(await completeAction(options, { button })).toEqual({ button: { ...button, substitute: 'derived' } });
    await shop.press('distrust', { releases: [1] });
    expect(await completeAction(options, { button: { ...button, substitute: 'derived' } })).toEqual({ button });
    expect(upload).toHaveBeenCalledOnce();
  });
});

it('admits a database whose comparison has no result, but not one that it has refused', () => {
  const start = { isAdmitted: false, pauseMs: null };
  expect([0, 60_000].map((ageMs) => nextFit(start, null, '', ageMs).isAdmitted)).toEqual([false, true]);
  expect(nextFit(nextFit(start, 10, 'another order', 0), null, '', 60_000).isAdmitted).toBe(false);
});

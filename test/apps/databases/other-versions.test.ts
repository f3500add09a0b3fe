import { expect, it } from 'vitest';
import { adviceInStage } from '../../../src/apps/project/stages/names.ts';
import { requireSameVersions } from '../../../src/features/backups/choose.ts';
import { otherVersionRefusal } from '../../../src/features/databases/other-versions.ts';
import { processOf, releaseOf } from '../../support/model-cluster.ts';

const withVersion = (version: string, password: object = { password: 'DB_PASSWORD' }) => {
  const database = { engine: 'mariadb', version, ...password };
  const db = processOf('a', { volumes: [`db-${version.replace('.', '-')}`], database });
  return { ...releaseOf('a', { processes: { db } }), app: 'shop' };
};

it.each([
  [['db-11-4'], /Write the engine of that data with the version 11.4 in the project, and deploy\./],
  [['db-10-6'], /Write the engine of that data with the version 10.6 .* db upgrade/],
  [['db-10-11', 'db-11-4'], /To start on "db-10-11"/],
  [['db-10-6', 'db-10-11'], /To start on "db-10-11"/],
  [['db-10-11'], null],
  [['db-files', 'other-11'], null],
])('version 10.11 on the kept volumes %j has the refusal %s', (volumes, text) =>
  expect(otherVersionRefusal('shop', withVersion('10.11'), volumes)).toEqual(text && expect.stringMatching(text)),
);

it('the refusal names each database that the option would affect', () => {
  const database = { engine: 'redis', version: '8', password: 'CACHE_PASSWORD' };
  const release = withVersion('11');
  const processes = { ...release.processes, cache: processOf('a', { volumes: ['cache-8'], database }) };
  expect(otherVersionRefusal('shop', { ...release, processes }, ['db-10', 'db-11', 'cache-7'])).toMatch(
    /"db-11".*\n.*"cache-7"/,
  );
});

it('the names of volumes that are defined by hand tell no version', () =>
  expect(otherVersionRefusal('shop', withVersion('11', {}), ['db-10'])).toBeNull());

it('a restore refuses the backup from before an upgrade, and names the way to it', () => {
  const all = [
    { id: 'new', subject: 'shop/db-11', cluster: 'c', atMs: 20 },
    { id: 'old', subject: 'shop/db-10', cluster: 'c', atMs: 10 },
  ] as never;
  const restore =
    (wish: object, volume = 'shop/db-11') =>
    () =>
      requireSameVersions(withVersion('11'), all, new Map([[volume, 'web1']]), { cluster: 'c', ...wish } as never);
  for (const wish of [{ backup: 'old' }, { at: 15 }])
    expect(restore(wish)).toThrow('backups restore shop/db-10 --backup old --host web1');
  for (const allowed of [restore({}), restore({ backup: 'new' }), restore({ backup: 'old' }, 'shop/db-10')])
    expect(allowed).not.toThrow();
});

it('advice about secrets names the stage', () =>
  expect(adviceInStage('run "stellwerk secrets set A"', 'try')).toBe('run "stellwerk secrets set --stage try A"'));

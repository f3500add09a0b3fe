import { describe, expect, it } from 'vitest';
import { endedConnections } from '../../src/apps/deployment/check/scheduler.ts';
import { checkNames } from '../../src/cli/apps/connections.ts';
import { answering } from './answering.ts';

const apps = [
  { name: 'blog', release: 1, processes: [{ name: 'web' }] },
  { name: 'shop', release: 1, processes: [{ name: 'db' }, { name: 'web' }] },
  { name: 'stopped', release: null, processes: [] },
];

describe('connections allow', () => {
  it('refuses a process that the target does not have', () => {
    expect(() => checkNames(apps, 'blog', 'shop/dbb')).toThrow(/no process "dbb"; did you mean db\?.*db, web/s);
  });

  it.each([
    ['blogg', 'shop/db', 'blogg'],
    ['blogg_', '10.0.3.0/24', 'blogg'],
    ['blog', 'shopp/db', 'shopp'],
  ])('warns of an unknown app in %s %s, which may be deployed later', (app, target, unknown) => {
    expect(checkNames(apps, app, target)).toEqual([expect.stringMatching(`"${unknown}".*blog, shop, stopped`)]);
  });

  it.each([
    ['blog', 'shop/db'],
    ['blog_', 'shop/db'],
    ['blog', '10.0.3.0/24'],
    ['blog', 'stopped/db'],
  ])('accepts %s %s', (app, target) => {
    expect(checkNames(apps, app, target)).toEqual([]);
  });
});

it('an unchanged deployment warns of the ended connections that its plan omits', async () => {
  const connections = [
    { app: 'shop', target: 'api/web', state: 'ended' },
    { app: 'shop', target: 'gone/web', state: 'ended' },
    { app: 'shop', target: 'wiki/web', state: 'open' },
    { app: 'blog', target: 'api/db', state: 'ended' },
  ];
  const session = answering({ '/v1/connections': { connections } });
  const plan = { ended: ['gone/web'] };
  const found = await endedConnections({ session, plan, isUnchanged: true } as never);
  expect(found.map(({ text }) => text)).toEqual([expect.stringMatching(/stellwerk connections allow shop api\/web$/)]);
});

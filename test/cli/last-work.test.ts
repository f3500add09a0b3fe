import { expect, it } from 'vitest';
import { routerSandbox } from '../../src/apps/model/names.ts';
import { lastWorkLines } from '../../src/cli/cluster/nodes/last-work.ts';

const ofApps = {
  containers: ['app@shop/db-r1-0.0', 'app@shop/web-r1-0.0', 'app@wiki/web-r2-1.0', `${routerSandbox}/nginx.0`],
  roles: ['router', 'shop', 'wiki'],
  folders: ['/volumes/shop'],
};

it('names only the apps of a removed host whose volumes are listed', () => {
  expect(lastWorkLines(ofApps, true)).toEqual(['Apps that ran there last: shop, wiki.']);
  expect(lastWorkLines(ofApps, false).join()).toContain('could write to /volumes/shop');
});

it('names the other containers of a removed host, with their roles and folders', () => {
  const work = {
    containers: [...ofApps.containers, 'mail/smtp.0'],
    roles: ['mail', ...ofApps.roles],
    folders: ['/srv/mail'],
  };
  expect(lastWorkLines(work, true).join('\n')).toMatch(
    /last: mail\/smtp\.0\.\nRoles in its last schedule: mail\.\nThey could write to \/srv\/mail.*--only FOLDER/s,
  );
});

it('tells a removed host without containers from one that has not reported', () => {
  const first = (containers: string[] | null) => lastWorkLines({ containers, roles: [], folders: [] }, false)[0];
  expect([first([]), first(null)]).toEqual([expect.stringContaining('none'), expect.stringContaining('not known')]);
  expect(first([`${routerSandbox}/nginx.0`])).toBeUndefined();
});

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ServedFiles } from '../../../src/apps/model/sites.ts';
import { skipped } from '../../support/skipped.ts';
import { alone, type RouterHost, routerHost, routerObstacle } from './router-host.ts';

const location = { app: 'flyer', limits: { bodyBytes: 1_000, timeMs: 30_000 } };
const sites = { 'flyer.test': { tls: 'off', locations: { '/': location, '/docs': location } } } as const;
const folders = { '/': '/site', '/docs': '/site' };
let host: RouterHost;

async function statuses(...paths: readonly string[]): Promise<readonly number[]> {
  return Promise.all(paths.map(async (path) => (await host.ask(`http://flyer.test${path}`)).status));
}

function serve(...releases: readonly Omit<ServedFiles, 'static'>[]): Promise<void> {
  return host.serve({ sites, files: { flyer: releases.map((each) => ({ ...each, static: folders })) } });
}

describe.skipIf(skipped(routerObstacle === null, 'private files', routerObstacle ?? ''))('the router', () => {
  beforeAll(async () => {
    host = await routerHost({ ...alone(), reloadPauseMs: 0 });
    for (const file of ['index.html', '.env', 'my data/backup.sql', 'index.php', 'config.json'])
      host.put(`apps/flyer/old/site/${file}`, 'old');
    for (const file of ['index.html', 'config.json']) host.put(`apps/flyer/new/site/${file}`, 'new');
  });
  afterAll(() => host.stop());

  it('withholds the private files that nobody has agreed to publish', async () => {
    await serve({ image: 'old' });
    const paths = ['/.env', '//%2eenv?a', '/a/../.env', '/my%20data/backup.sql', '/config.json', '/docs/.env'];
    await expect.poll(() => statuses('/', ...paths)).toEqual([200, ...paths.map(() => 404)]);
  });

  it('serves those of a confirmed folder', async () => {
    await serve({ image: 'old', confirmedFolders: ['/docs'] });
    await expect.poll(() => statuses('/docs/.env', '/.env')).toEqual([200, 404]);
  });

  it('withholds those of a former release, but no harmless file of the same name', async () => {
    await serve({ image: 'new' }, { image: 'old' });
    await expect.poll(() => statuses('/config.json', '/.env', '/docs/.env')).toEqual([200, 404, 404]);
  });
});

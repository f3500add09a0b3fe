import { describe, expect, it } from 'vitest';
import { judgePorts } from '../../src/apps/host/http-port.ts';
import { dataFolders } from '../../src/apps/storage/model/written.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { Shop } from './scheduled.ts';

describe('written files', () => {
  const foldersOf = (path: string, mounts: readonly string[] = []) =>
    dataFolders([{ path, bytes: 1 }], mounts).map((each) => each.path);

  it.each([
    ['/var/lib/grafana/plugins/a/b.js', '/var/lib/grafana'],
    ['/app/data/2026/notes.json', '/app/data'],
    ['/var/www/html/wp-content/uploads/a.png', '/var/www/html/wp-content'],
    ['/app/prod.sqlite3', '/app'],
    ['/dump.rdb', '/'],
    ['/app/db.json', '/app'],
    ['/app/public/images/u1.jpg', '/app/public/images'],
    ['/app/dist/data/prod.db', '/app/dist/data'],
    ['/app/dist/prod.db', '/app/dist'],
    ['/opt/app/build/uploads/a.png', '/opt/app/build/uploads'],
    ['/usr/local/lib/app/data/x.db', '/usr/local/lib/app/data'],
    ['/data/db/000003.log', '/data'],
  ])('look like data at %s', (path, folder) => {
    expect(foldersOf(path)).toEqual([folder]);
  });

  it.each([
    ...[
      '/tmp/data/a.db',
      '/etc/nginx/conf.d/default.conf',
      '/var/lib/nginx/body/1',
      '/var/log/app/data/a',
      '/app/server.js',
    ],
    ...['/app/storage/framework/views/a.php', '/app/storage/logs/a', '/root/.cache/a.db', '/var/lib/app/app.pid'],
    ...['/app/build/static/media/a.png', '/data/app/dist/a.js', '/data/20261231.log', '/app/node_modules/a/data/a.db'],
    ...['/app/staticfiles/admin/a.png', '/app/celerybeat-schedule.db', '/root/nltk_data/a', '/app/env.json'],
    ...['/usr/lib/python3/dist-packages/a/data/a', '/usr/lib/sysimage/rpm/rpmdb.sqlite'],
  ])('do not look like data at %s', (path) => {
    expect(foldersOf(path)).toEqual([]);
  });

  it('count in a mount of the project, unless a program can create them again', () => {
    const paths = ['/srv/www/made.html', '/srv/www/__pycache__/a', '/srv/www2/a'];
    expect(paths.map((path) => foldersOf(path, ['/srv/www']))).toEqual([['/srv/www'], [], []]);
  });
});

describe('a restart of instances that keep their files', () => {
  const processes = {
    db: processOf('d', { instances: 1, keepsFiles: true }),
    web: processOf('w', { instances: 2, keepsFiles: true, after: ['db'] }),
  };

  async function shopOf(hosts: number) {
    const shop = new Shop(hosts);
    const instances = () => shop.state.apps.shop!.instances;
    shop.behave = (_, name) => ({
      ready: true,
      port: 3000,
      run: instances()[name.replace('shop/', '')]?.files?.run ?? 0,
    });
    await shop.deploy(releaseOf('a', { processes }));
    return { shop, instances };
  }

  it('keeps them on their hosts, and takes one at a time out of the doors, after those that it depends on', async () => {
    const { shop, instances } = await shopOf(2);
    const places = () => Object.entries(instances()).map(([name, { host, files }]) => [name, host, files?.id]);
    const before = places();
    const unready: string[] = [];
    await shop.press('restart');
    for (let round = 0; round < 12; round++) {
      const names = Object.entries(instances()).flatMap(([name, { ready }]) => (ready ? [] : name));
      if (names.join() !== unready.at(-1)) unready.push(names.join());
      await shop.round();
    }
    expect(unready.filter(Boolean)).toEqual(['db-r1-0', 'web-r1-0', 'web-r1-1']);
    expect(places()).toEqual(before);
    expect(Object.values(instances()).map(({ files, ready }) => [files?.run, ready])).toEqual(Array(3).fill([1, true]));
  });

  it('does not count the former run as ready, and spares the others while the new one is not', async () => {
    const { shop, instances } = await shopOf(2);
    shop.behave = () => ({ ready: true, port: 3000, run: 0 });
    await shop.press('restart', { process: 'web' });
    await shop.settle();
    expect([instances()['web-r1-0']?.ready, instances()['web-r1-1']?.ready]).toEqual([undefined, true]);
  });

  it('replaces one that finishes while it waits for its turn', async () => {
    const { shop, instances } = await shopOf(1);
    const { behave } = shop;
    await shop.press('restart');
    shop.behave = (image, name) => (name === 'shop/web-r1-1' ? { ready: true, finished: true } : behave(image, name));
    await shop.settle();
    const states = Object.entries(instances()).map(([name, { ready, finished }]) => [name, ready, finished]);
    expect(states).toEqual(['db-r1-0', 'web-r1-0', 'web-r1-2'].map((name) => [name, true, undefined]));
  });

  it('leaves one serving while its host takes no commands', async () => {
    const { shop, instances } = await shopOf(1);
    shop.host('h1').more = { instances: undefined };
    await shop.press('restart', { process: 'db' });
    await shop.settle();
    expect(instances()['db-r1-0']).toMatchObject({ ready: true, files: { due: true, run: 0 } });
  });

  it('replaces them with fresh', async () => {
    const { shop, instances } = await shopOf(1);
    await shop.press('restart', { process: 'db', fresh: true });
    await shop.settle();
    expect(Object.keys(instances()).filter((name) => name.startsWith('db'))).toEqual(['db-r1-1']);
  });
});

describe('the port for HTTP among several', () => {
  const target = { address: '', port: 4150, otherPorts: [4160, 4171], check: 'tcp', domain: '' };
  const judge = (first: string | null, code?: 'other-protocol') =>
    judgePorts(target, async ({ port, check }) => {
      const problem = port === 4150 ? first : port === 4160 ? 'fails with ECONNREFUSED' : null;
      return problem === null && check === '/'
        ? { status: 404 }
        : { problem: problem ?? '', ...(code && port === 4150 && { code }) };
    });

  it('is the first one if that answers, and another one if the first speaks another protocol', async () => {
    expect([await judge(null), await judge('does not answer in HTTP/1', 'other-protocol')]).toMatchObject([
      null,
      { httpPort: 4171 },
    ]);
  });

  it('is only suggested if the first one is silent', async () => {
    expect(await judge('does not answer within 5 s')).toEqual({
      kind: 'failed',
      problem: expect.stringContaining('set port: 4171'),
    });
  });
});

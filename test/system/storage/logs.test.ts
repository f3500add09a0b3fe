// PostgreSQL in a container, with its log outside the pool.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { postgresImage } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';

const postgres = postgresVersion();
const obstacle =
  clusterObstacle() ??
  poolsObstacle() ??
  missingPrograms('docker-registry') ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);

describe.skipIf(skipped(obstacle === null, 'logs outside the pool', obstacle ?? ''))(
  'a log outside the pool',
  { timeout: 400_000 },
  () => {
    let cluster: DeployCluster;
    let env: NodeJS.ProcessEnv;
    let rows = 0;
    const run = (words: string, input?: string) =>
      cluster.exec([...stellwerk, ...words.split(' ')], {
        cwd: join(cluster.home, 'shop'),
        env,
        ...(input !== undefined && { input }),
      });
    const output = async (words: string, input?: string) => (await succeed(run(words, input))).stdout.trim();
    const sql = (text: string) => output('db console -- -At', text);
    const holder = async () => cluster.host((await cluster.app('shop')).storage?.[0]?.host ?? '');
    const logsOn = (host: AppHost) => readdirSync(host.path('data/volumes.pool/logs'));
    const place = async () => (await (await holder()).keeper.list()).volumes['shop/db-17']?.live?.log?.place;
    const isReady = async () =>
      (await cluster.app('shop')).processes[0]?.instances.some(({ state }) => state === 'ready');

    /** The new row is only in the log, because no checkpoint follows. */
    async function insert(): Promise<void> {
      await sql('INSERT INTO orders DEFAULT VALUES');
      rows += 1;
    }

    async function expectRows(wanted = 'outside'): Promise<void> {
      await cluster.until(
        'the database',
        async () => (await isReady()) && (await place()) === wanted && (await run('db console', 'SELECT')).code === 0,
      );
      expect(await sql('SELECT count(*) FROM orders')).toBe(`${rows}`);
    }

    beforeAll(async () => {
      cluster = new DeployCluster(2);
      const image = await postgresImage(postgres ?? '', ['psql']);
      [env] = await Promise.all([serveImages(cluster, [image]), cluster.start({ pool: { bytes: 2 ** 30 } })]);
      ensureText(
        join(cluster.home, 'shop/stellwerk.yaml'),
        `cluster: ${cluster.entry.addr}\nprocesses: {}\ndatabases: {db: {image: "postgres:17", memory: 128Mi}}\nstages: {"*": {}}\n`,
      );
    }, 400_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('is in place when the first deployment ends, and is no problem', async () => {
      await output('deploy');
      expect(await place()).toBe('outside');
      await sql('CREATE TABLE orders (id serial)');
      await insert();
      expect(await run('status')).toMatchObject({ code: 0 });
      expect(await output('events shop')).not.toMatch(/crash|has ended/);
    });

    step('has the last commit after a power cut', async () => {
      const host = await holder();
      await insert();
      await host.switchOff();
      await host.switchOn();
      await expectRows();
    });

    step('goes along in a move, and leaves nothing behind', async () => {
      const former = await holder();
      await insert();
      await output('volumes move shop/db');
      await expectRows();
      expect(await holder()).not.toBe(former);
      await cluster.until('the removal of the former log', () => logsOn(former).length === 0);
    });

    step('is part of an export, of a stage and of the snapshot that undoes an import', async () => {
      await insert();
      // Files travel only over encrypted connections, or within a host.
      const file = join(cluster.home, 'db.tar');
      const onHost = async (verb: string) =>
        (
          await succeed(
            cluster.entry.run(['volumes', verb, 'shop/db-17', file, ...(verb === 'import' ? ['--yes'] : [])]),
          )
        ).stdout;
      await onHost('export');
      await output('deploy --stage staging --data-from shop');
      expect(await output('db console --stage staging -- -At', 'SELECT count(*) FROM orders')).toBe(`${rows}`);
      await output('apps remove shop_staging --volumes --yes');
      await sql('INSERT INTO orders DEFAULT VALUES');
      const undo = /To undo it: {2}stellwerk (.*)/.exec(await onHost('import'))?.[1];
      await expectRows();
      await output(`${undo} --yes`);
      rows += 1;
      await expectRows();
    });

    step('returns with the volume of a removed app', async () => {
      const host = await holder();
      await insert();
      await output('apps remove shop --volumes --yes');
      await cluster.until('the removal of the log', () => logsOn(host).length === 0);
      await output('volumes remove shop/db-17 --undo --yes');
      await output('deploy');
      await expectRows();
    });

    step('returns to the pool before the package is removed', async () => {
      const host = await holder();
      await insert();
      await succeed(
        host.exec([...stellwerk, 'pool', 'return-logs', '--lithos-master', host.path('lithos/master.yaml')]),
      );
      await expectRows('inside');
      expect(logsOn(host)).toEqual([]);
    });
  },
);

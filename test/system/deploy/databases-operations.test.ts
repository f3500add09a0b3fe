// Upgrades and loads of a real PostgreSQL, while their command and the leader are killed. The last release has created
// the database. Both tags have the installed version.

import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { OperationsView } from '../../../src/agent/operations/api.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { postgresImage, psqlImage } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';
import { buildReleased, releasedObstacle } from '../upgrade/released.ts';

const postgres = postgresVersion();
const obstacle =
  clusterObstacle() ??
  poolsObstacle() ??
  releasedObstacle() ??
  missingPrograms('docker-registry') ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);

const quick = 'update: {watch: 0s, drain: 0s}';
const page = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
psql -XAtq "$DATABASE_URL" -c "$(httpd -d "$QUERY_STRING")" 2>&1
`;
/** A statement that calls this function waits until its container has the file /tmp/open. */
const gate = `CREATE OR REPLACE FUNCTION gate() RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
  WHILE (pg_stat_file('/tmp/open', true)).size IS NULL LOOP PERFORM pg_sleep(0.2); END LOOP; RETURN true; END $$;`;

describe.skipIf(skipped(obstacle === null, 'operations of databases', obstacle ?? ''))(
  'operations of databases',
  { timeout: 600_000 },
  () => {
    let cluster: DeployCluster;
    let env: NodeJS.ProcessEnv;
    const at = (name: string): string => join(cluster.home, 'shop', name);
    const run = (words: string, input?: string, program: readonly string[] = stellwerk) =>
      cluster.exec([...program, ...words.split(' ')], { cwd: at(''), env, ...(input !== undefined && { input }) });
    const output = async (words: string, input?: string) => (await succeed(run(words, input))).output;
    const ask = async (sql: string) => {
      const url = `http://shop.apps.test/cgi-bin/page?${encodeURIComponent(sql)}`;
      return (await cluster.entry.http(url, { method: 'POST' })).body.trim();
    };
    const untilOrders = (count: number) =>
      cluster.untilPasses('the orders', async () => expect(await ask('SELECT count(*) FROM orders')).toBe(`${count}`));
    const orders = (count: number) => `CREATE TABLE orders AS SELECT generate_series(1, ${count}) AS id;\n`;
    const writeManifest = (version: number) =>
      ensureText(
        at('stellwerk.yaml'),
        `cluster: [${cluster.hosts.map(({ addr }) => `"${addr}"`)}]
databases: {db: {image: "postgres:${version}", memory: 128Mi, ${quick}}}
run: httpd -f -p 8000 -h /www
port: 8000
check: tcp
instances: 1
memory: 64Mi
tls: off
${quick}
`,
      );
    const operationAt = (name: string, times = 1, tell = () => cluster.logs()) =>
      cluster.until(
        `the step ${name}`,
        async () => {
          const { operations } = await cluster.entry.get<OperationsView>('/v1/operations');
          return operations.find(
            ({ exit, steps }) => exit === null && steps.filter((each) => each === name).length >= times,
          )?.id;
        },
        { tell, limitMs: 240_000 },
      );

    /** Kills the command when its operation has reached the step, and returns the id. */
    async function abandoned(words: string, name: string, input?: string): Promise<string> {
      const command = run(words, input);
      const id = await operationAt(name, 1, command.output);
      command.child.kill('SIGKILL');
      await command;
      return id;
    }

    async function replaceLeader(): Promise<void> {
      const leader = await cluster.leader();
      await leader.kill('agent');
      await cluster.leader();
      await leader.start('agent');
    }

    const openGate = (instance: string) =>
      cluster.until('the open gate', () => succeed(run(`exec shop/${instance} touch /tmp/open`)));
    const openCopyGate = async () =>
      openGate((await cluster.app('shop')).runs.find(({ volumes }) => volumes?.includes('db-17'))?.name ?? '');

    beforeAll(async () => {
      const released = await buildReleased();
      cluster = new DeployCluster(3);
      for (const host of cluster.hosts) await host.installVersion(released);
      const { writeHostFiles } = await import(join(released, 'src/apps/setup/host-files.ts'));
      const server = await postgresImage(postgres ?? '', ['psql', 'pg_dump', 'pg_dumpall']);
      const images = [server, { ...server, name: 'postgres:16' }, await psqlImage(postgres ?? '')];
      [env] = await Promise.all([
        serveImages(cluster, images),
        cluster.start({ pool: { bytes: 2 ** 31 }, writeHostFiles }),
      ]);
      ensureText(at('Dockerfile'), 'FROM psql:17\nCOPY page /www/cgi-bin/page\n');
      ensureText(at('page'), page, 0o755);
      writeManifest(16);
      await succeed(run('deploy', undefined, [process.execPath, join(released, 'bin/stellwerk.js')]));
      for (const host of cluster.hosts) await host.installVersion(packageRoot());
      await cluster.leader();
      await cluster.until('the database', () => succeed(run('db console', 'SELECT 1')));
    }, 1_200_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('keeps a database of the last release running in a deployment', async () => {
      const started = await ask('SELECT pg_postmaster_start_time()');
      await output('deploy');
      expect([started, await ask('SELECT pg_postmaster_start_time()')]).toEqual([
        expect.stringMatching(/^\d{4}-/),
        started,
      ]);
    });

    step('loads, upgrades and returns that database, and builds only the database', async () => {
      await output('db load --yes', orders(100));
      writeManifest(17);
      ensureText(at('Dockerfile'), 'FROM psql:17\nRUN false\n');
      expect(await output('db upgrade --yes')).toContain('both have 1 table with 100 rows');
      await untilOrders(100);
      await ask('DELETE FROM orders');
      await output('db upgrade --undo --yes');
      await untilOrders(100);
    });

    step('discards a load that is cancelled after its upload', async () => {
      const id = await abandoned('db load --yes', 'load', `${orders(5)}${gate} SELECT gate();`);
      expect((await run('db load --yes', orders(6))).stderr).toContain(`stellwerk operations follow ${id}`);
      await run(`operations cancel ${id}`);
      expect(await run(`operations follow ${id}`)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('is unchanged'),
      });
      await untilOrders(100);
      expect(await ask("SELECT count(*) FROM pg_database WHERE datname LIKE 'stellwerk%'")).toBe('0');
    });

    step('completes a load without its command and its leader', async () => {
      const held = 'CREATE TABLE held (a int CHECK (gate())); INSERT INTO held VALUES (1);';
      const id = await abandoned('db load --yes', 'load', orders(1000) + gate + held);
      await replaceLeader();
      await openGate('db');
      expect(await output(`operations follow ${id}`)).toContain('volumes restore shop/db-16 --at');
      await untilOrders(1000);
    });

    step('returns to the old version if an upgrade is cancelled during the copy', async () => {
      const id = await abandoned('db upgrade --yes', 'copy');
      await run(`operations cancel ${id}`);
      expect(await run(`operations follow ${id}`)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('still has PostgreSQL 16 and all its data. shop runs.'),
      });
      await untilOrders(1000);
    });

    step('completes an upgrade without its command and its leader, and loses no write', async () => {
      const acknowledged: number[] = [];
      let isDone = false;
      const writing = (async () => {
        for (let id = 1001; !isDone; id++) {
          if ((await ask(`INSERT INTO orders VALUES (${id}) RETURNING 'ok'`).catch(() => '')) === 'ok')
            acknowledged.push(id);
          await new Promise((resolve) => setTimeout(resolve, 300));
        }
      })();
      try {
        await abandoned('db upgrade --yes', 'copy');
        await replaceLeader();
        const again = run('db upgrade --yes');
        await operationAt('copy', 2, again.output);
        await openCopyGate();
        expect((await succeed(again)).output).toMatch(/the copy begins again.*has PostgreSQL 17.*db-16 is kept/s);
      } finally {
        isDone = true;
        await writing;
      }
      const found = await ask(`SELECT count(*) FROM orders WHERE id <= 1000 OR id IN (${acknowledged})`);
      expect(found).toBe(`${1000 + acknowledged.length}`);
    });

    step('completes the return from an upgrade without its command and its leader', async () => {
      await ask('DELETE FROM orders');
      const id = await abandoned('db upgrade --undo --yes', 'restore');
      await replaceLeader();
      expect(await output(`operations follow ${id}`)).toContain('has PostgreSQL 16 again');
      await cluster.until('the old data', async () => Number(await ask('SELECT count(*) FROM orders')) > 1000);
    });

    step('drains the host of a database only after its upgrade, and moves the new data', async () => {
      const hostOf = async (volume: string) =>
        (await cluster.app('shop')).storage?.find(({ name }) => name === volume)?.host;
      const [host, count] = [await hostOf('db-16'), Number(await ask('SELECT count(*) FROM orders'))];
      const upgrade = run('db upgrade --yes');
      await operationAt('copy', 1, upgrade.output);
      const drain = run(`hosts drain ${host} --deadline 10m`);
      const waits = 'The drain waits for "db upgrade shop/db".';
      await cluster.until(
        'the decision of the drain',
        () => drain.output().includes(waits) || drain.child.exitCode !== null,
        {
          tell: drain.output,
        },
      );
      expect(drain.output()).toContain(waits);
      const { operations } = await cluster.entry.get<OperationsView>('/v1/operations');
      expect(operations.filter(({ exit }) => exit === null)).toHaveLength(2);
      expect(drain.output()).not.toMatch(/its data moves|is empty/);

      await openCopyGate();
      expect((await succeed(upgrade)).output).toContain('has PostgreSQL 17');
      expect((await succeed(drain)).output).toMatch(/waits for.*shop\/db: its data moves.* is empty/s);
      expect(cluster.hosts.map(({ name }) => name).filter((name) => name !== host)).toContain(await hostOf('db-17'));
      const running = await cluster.hosts.find(({ name }) => name === host)!.running();
      expect([...running.keys()].filter((name) => name.startsWith('app@'))).toEqual([]);
      await untilOrders(count);
    });
  },
);

// `db upgrade` with the real pg_upgrade, for a volume with a copy. All tags have the installed version of PostgreSQL.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { withLibraries } from '../../support/libraries.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { nssWrapper, postgresImage, upgradeTools } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';

const postgres = postgresVersion();
const obstacle =
  clusterObstacle() ??
  poolsObstacle() ??
  missingPrograms('docker-registry', 'openssl') ??
  (nssWrapper() === null ? 'nss_wrapper is missing (apt-get install libnss-wrapper)' : null) ??
  (postgres === null ? 'PostgreSQL is missing (apt-get install postgresql)' : null);

describe.skipIf(skipped(obstacle === null, 'pg_upgrade', obstacle ?? ''))('pg_upgrade', { timeout: 500_000 }, () => {
  let cluster: DeployCluster;
  let env: NodeJS.ProcessEnv;
  let app = 'shop';
  const output = async (words: string, input?: string) => {
    const options = { cwd: join(cluster.home, app), env, ...(input && { input }) };
    return succeed(cluster.exec([...stellwerk, ...words.split(' ')], options));
  };
  const sql = async (text: string) => (await output('db console db -- -XAtq', text)).stdout.trim();
  const withVersion = async (version: number, words: string, more = '') => {
    const entry = `{image: "postgres:${version}", memory: 256Mi, update: {watch: 0s, drain: 0s}, ${more}}`;
    const manifest = `cluster: ${cluster.entry.addr}\ndatabases: {db: ${entry}}\nprocesses: {}\n`;
    ensureText(join(cluster.home, app, 'stellwerk.yaml'), manifest);
    return (await output(words)).output;
  };
  const contents = () =>
    sql(`SELECT count(*) FROM orders; SELECT count(*) FROM sessions; SHOW lock_timeout; SHOW ssl;
SELECT rolpassword FROM pg_authid WHERE rolname = 'reader'; SELECT nextval('orders_id_seq') > 1000;
SELECT count(*) FROM pg_stats WHERE tablename = 'orders'; SELECT name FROM pg_ls_dir('.') AS name WHERE name ~ 'former'`);
  const fileOfOrders = () => sql("SELECT pg_relation_filenode('orders')");
  const shell = (script: string) => `COPY (SELECT WHERE false) TO PROGRAM '${script}';`;
  const useKey = (file: string) =>
    `${['key', 'cert'].map((each) => `ALTER SYSTEM SET ssl_${each}_file = '${file}';`).join('')} SELECT pg_reload_conf();`;
  let before = '';

  beforeAll(async () => {
    cluster = new DeployCluster(2);
    const tools = ['psql', 'pg_dump', 'pg_dumpall', 'pg_restore', ...upgradeTools];
    const files = withLibraries([nssWrapper() ?? '']);
    const server = await postgresImage(postgres ?? '', tools, files);
    const images = [
      ...[15, 16].map((version) => ({ ...server, name: `postgres:${version}` })),
      {
        ...(await postgresImage(postgres ?? '', tools, files, ['/var/lib/postgresql', '/18/docker'])),
        name: 'postgres:18',
      },
    ];
    [env] = await Promise.all([serveImages(cluster, images), cluster.start({ pool: { bytes: 2 ** 31 } })]);
    await withVersion(15, 'deploy');
    const pair = execFileSync('openssl', 'req -x509 -newkey ed25519 -nodes -subj /CN=db -keyout -'.split(' '), {
      stdio: 'pipe',
    });
    await sql(`CREATE TABLE orders (id serial PRIMARY KEY, note text); CREATE UNLOGGED TABLE sessions AS SELECT 1;
INSERT INTO orders (note) SELECT md5(id::text) FROM generate_series(1, 1000) id; ANALYZE;
CREATE ROLE reader LOGIN PASSWORD 'made up'; ALTER SYSTEM SET lock_timeout = '7min'; ALTER SYSTEM SET ssl = on;
SELECT lo_from_bytea(1, '${pair}'); SELECT lo_export(1, 'tls.pem');
${shell('chmod 600 tls.pem; mkdir keys; cp -p tls.pem keys; echo hostssl all reader all reject >> pg_hba.conf')}
${useKey('keys/tls.pem')}`);
    before = await contents();
    expect(before).toMatch(/^1000\n1\n7min\non\nSCRAM.*\nt\n2$/);
  }, 500_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('returns to the old version if the new server does not start with the settings', async () => {
    await expect(withVersion(16, 'db upgrade --yes')).rejects.toThrow(
      /settings of ALTER SYSTEM.*still has PostgreSQL 15/s,
    );
    await cluster.untilPasses('the former data', async () => expect(await contents()).toBe(before));
    await sql(useKey('./tls.pem'));
  });

  step('is replaced by a dump if it refuses the data', async () => {
    await sql("CREATE TABLE hooks AS SELECT 'now'::regproc");
    await sql('CREATE DATABASE stellwerk_load_1');
    expect(await withVersion(16, 'db upgrade --yes')).toMatch(/dumped and loaded: .*reg\* data types.*B compressed/s);
    expect(await contents()).toBe(before);
    await sql('DROP TABLE hooks');
  });

  step('keeps the files of the tables, and leaves the old volume as it was', async () => {
    const file = await sql("VACUUM FULL orders; SELECT pg_relation_filenode('orders')");
    expect(await withVersion(18, 'db upgrade --yes')).toMatch(/copy +with pg_upgrade.*2 tables with 1001 rows/s);
    expect([await contents(), await fileOfOrders()]).toEqual([before, file]);

    const { host } = (await cluster.app('shop')).storage?.find(({ name }) => name === 'db-18') ?? {};
    await output(`volumes move shop/db-18 ${cluster.hosts.find(({ name }) => name !== host)?.name}`);
    await cluster.untilPasses('the moved data', async () => expect(await contents()).toBe(before));

    await sql('DELETE FROM orders');
    await output('db upgrade --undo --yes');
    await cluster.untilPasses('the former data', async () => expect(await contents()).toBe(before));
  });

  step('works in a subpath, for a user that the image lacks, and with large segments of the log', async () => {
    await output('apps remove shop --volumes --yes');
    app = 'blog';
    const entry = (volumes: string) =>
      `user: "1234:1234", environ: {POSTGRES_INITDB_ARGS: --wal-segsize=64}, volumes: {${volumes}}`;
    await withVersion(16, 'deploy', entry('/var/lib/postgresql/data: db/a/b/c'));
    await sql('CREATE TABLE posts AS SELECT 7');
    expect(await withVersion(18, 'db upgrade --yes', entry('/var/lib/postgresql: db-18/pg'))).toMatch(
      /copy +with pg_upgrade/,
    );
    expect(await sql('SELECT * FROM posts; SHOW wal_segment_size')).toBe('7\n64MB');
  });

  step('keeps the log of a data folder that lies deep in its volume', async () => {
    await output('volumes snapshot blog/db-18');
    const at = await sql(`INSERT INTO posts VALUES (8); SELECT FROM pg_sleep(1);
SELECT to_char(now() AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"'); SELECT FROM pg_sleep(1); DROP TABLE posts`);
    await output(`db restore --at ${at} --yes`);
    expect(await sql('SELECT * FROM posts')).toBe('7\n8');
  });
});

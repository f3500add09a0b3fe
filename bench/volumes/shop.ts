// An app with the key `databases`. The tags 15 to 17 all have the installed PostgreSQL.
import { join } from 'node:path';
import { ensureText } from '../../src/apps/setup/files.ts';
import { postgresVersion } from '../../test/soak/apps/project.ts';
import { postgresProgram } from '../../test/soak/apps/volumes/databases.ts';
import type { AppHost } from '../../test/support/cluster/app-host.ts';
import type { DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../test/support/cluster/host.ts';
import { serveImages } from '../../test/support/cluster/registry.ts';
import { withLibraries } from '../../test/support/libraries.ts';
import { succeed } from '../../test/support/running.ts';
import { busyboxImage, postgresImage, upgradeTools } from '../../test/support/stack-images.ts';

export interface Shop {
  /** That of the database. */
  readonly host: AppHost;
  /** Runs a script in the project's folder, where `stellwerk` is the command. Returns its output. */
  run(script: string, env?: NodeJS.ProcessEnv): Promise<string>;
  /** The words that run a tool of PostgreSQL on the host, in the network of the running server. */
  tool(name: string): Promise<string>;
}

/** Each table has an index beside its key. A row takes about 250 bytes with both, and its text compresses to a half. */
function tables(megabytes: number): string {
  const table = (name: string): string => `CREATE TABLE ${name} AS
    SELECT id, id * 7919 % 100003 AS customer, now() - id * interval '1 s' AS at,
      md5(id || 'a') || md5(id || 'b') || md5(id || 'c') || md5(id || 'd') || ' is on its way to the customer' AS note
    FROM generate_series(1::bigint, ${megabytes * 1000}) AS id;
    ALTER TABLE ${name} ADD PRIMARY KEY (id); CREATE INDEX ON ${name} (customer);`;
  return `${['orders', 'items', 'payments', 'events'].map(table).join('\n')} VACUUM ANALYZE; CHECKPOINT;`;
}

export async function deployShop(cluster: DeployCluster, megabytes: number): Promise<Shop> {
  const tools = ['psql', 'pg_dump', 'pg_dumpall', 'pg_restore', ...upgradeTools];
  // The official image has these too. The shell of BusyBox would prefer its own gzip and tar, which are slower.
  const programs = withLibraries(['/bin/sh', '/bin/gzip', '/bin/tar', '/bin/zstd'], (path) => `/usr/local${path}`);
  const server = await postgresImage(postgresVersion() ?? '', tools, programs);
  const mirrors = await serveImages(cluster, [
    ...[15, 16, 17].map((tag) => ({ ...server, name: `postgres:${tag}` })),
    await busyboxImage(),
  ]);
  const cwd = join(cluster.home, 'shop');
  const update = 'update: {watch: 0s, drain: 0s}';
  const manifest = `cluster: ${cluster.entry.addr}
databases: {db: {image: "postgres:15", memory: 1Gi, ${update}}}
storage: {db: {copies: 0}}
run: httpd -f -p 8000 -h /www
port: 8000
memory: 64Mi
tls: off
${update}
`;
  ensureText(join(cwd, 'stellwerk.yaml'), manifest);
  ensureText(join(cwd, 'Dockerfile'), 'FROM busybox:stable\nCOPY index.html /www/\n');
  ensureText(join(cwd, 'index.html'), 'shop\n');
  ensureText(join(cluster.home, 'tables.sql'), tables(megabytes));
  const run: Shop['run'] = async (script, env) => {
    const words = ['bash', '-eo', 'pipefail', '-c', `stellwerk() { ${stellwerk.join(' ')} "$@"; }\n${script}`];
    return (await succeed(cluster.exec(words, { cwd, env: { ...mirrors, ...env } }))).output;
  };
  await run('stellwerk deploy; stellwerk db console < ../tables.sql');
  const instance = async () => (await cluster.app('shop')).processes.find(({ name }) => name === 'db')?.instances[0];
  const host = cluster.host((await instance())?.host ?? '');
  const { username, pathname } = new URL(/^postgres\S+/m.exec(await run('stellwerk db url'))?.[0] ?? '');
  const login = `env PGHOST=127.0.0.1 PGUSER=${username} PGDATABASE=${pathname.slice(1)}`;
  return {
    host,
    run,
    async tool(name) {
      const pid = await host.pidOf((await instance())?.container ?? '');
      return `nsenter --net=/proc/${pid}/ns/net ${login} ${postgresProgram(name)}`;
    },
  };
}

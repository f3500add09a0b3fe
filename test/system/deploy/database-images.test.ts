// Images of one PostgreSQL version that differ in what the data depends on. The locale en_US.utf8 of the tag 17-alpine sorts
// by bytes, as with musl. Only the tag 17-more has the extension citext.

import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { postgresVersion } from '../../soak/apps/project.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { serveImages } from '../../support/cluster/registry.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { postgresImage, psqlImage } from '../../support/stack-images.ts';
import { story } from '../../support/story.ts';

const postgres = postgresVersion() ?? '';
const obstacle =
  clusterObstacle() ??
  poolsObstacle() ??
  missingPrograms('docker-registry', 'localedef') ??
  (postgres ? null : 'PostgreSQL is missing (apt-get install postgresql)');

const page = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
psql -XAtq "$DATABASE_URL" -c "$(httpd -d "$QUERY_STRING")" 2>&1
`;

function filesIn(folder: string, to = folder, prefix = '') {
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.startsWith(prefix) && statSync(join(folder, name)).isFile())
    .map((name) => ({ name: join(to, name).slice(1), mode: 0o755, content: readFileSync(join(folder, name)) }));
}

describe.skipIf(skipped(obstacle === null, 'images of databases', obstacle ?? ''))(
  'images of databases',
  { timeout: 400_000 },
  () => {
    let cluster: DeployCluster;
    let env: NodeJS.ProcessEnv;
    const at = (name: string): string => join(cluster.home, 'shop', name);
    const run = (words: string) => cluster.exec([...stellwerk, ...words.split(' ')], { cwd: at(''), env });
    const output = async (words: string) => (await succeed(run(words))).output;
    const ask = async (sql: string) =>
      (
        await cluster.entry.http(`http://shop.apps.test/cgi-bin/page?${encodeURIComponent(sql)}`, { method: 'POST' })
      ).body.trim();
    const names =
      '(SELECT CASE id % 2 WHEN 0 THEN upper(md5(id::text)) ELSE md5(id::text) END AS name FROM generate_series(1, 2000) id) AS given';
    const found = () =>
      ask(`SET enable_seqscan = off; SELECT sum((SELECT count(*) FROM people WHERE name = given.name)) FROM ${names}`);
    const write = (tag: string, migration = 'SELECT', more = '') =>
      ensureText(
        at('stellwerk.yaml'),
        `cluster: ${cluster.entry.addr}
databases: {db: {image: "postgres:${tag}", memory: 128Mi, environ: {LANG: en_US.utf8}, update: {watch: 0s, drain: 0s}${more}}}
storage: {db: {copies: 0}}
prepare: psql "$DATABASE_URL" -c '${migration}'
run: httpd -f -p 8000 -h /www
port: 8000
memory: 64Mi
tls: off
update: {watch: 0s, drain: 0s}
`,
      );

    beforeAll(async () => {
      cluster = new DeployCluster(1);
      const [compiled, locale] = [join(cluster.dir, 'locale'), '/usr/lib/locale/en_US.utf8'];
      execFileSync('localedef', ['-i', 'en_US', '-f', 'UTF-8', compiled]);
      const citext = [`/usr/lib/postgresql/${postgres}/lib`, `/usr/share/postgresql/${postgres}/extension`].flatMap(
        (each) => filesIn(each, each, 'citext'),
      );
      const tags = {
        17: filesIn(compiled, locale),
        '17-alpine': filesIn('/usr/lib/locale/C.utf8', locale),
        '17-more': [...filesIn(compiled, locale), ...citext],
      };
      const servers = Object.entries(tags).map(async ([tag, files]) => ({
        ...(await postgresImage(postgres, ['psql'], files)),
        name: `postgres:${tag}`,
      }));
      const images = await Promise.all([...servers, psqlImage(postgres)]);
      [env] = await Promise.all([serveImages(cluster, images), cluster.start({ pool: { bytes: 2 ** 31 } })]);
      ensureText(at('Dockerfile'), 'FROM psql:17\nCOPY page /www/cgi-bin/page\n');
      ensureText(at('page'), page, 0o755);
      write('17', 'CREATE TABLE IF NOT EXISTS people (name text PRIMARY KEY)');
      await output('deploy');
      await ask(`INSERT INTO people SELECT * FROM ${names}`);
    }, 400_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('gives prepare the new image, and keeps it after a failure and in a rollback', async () => {
      write(
        '17-more',
        'CREATE EXTENSION citext; CREATE TABLE mails AS SELECT $a$A$a$::citext AS mail; COMMIT; SELECT 1 / 0',
      );
      expect(await run('deploy')).toMatchObject({ code: 1, output: expect.stringContaining('division by zero') });
      expect(await ask("SELECT * FROM mails WHERE mail = 'a'")).toBe('A');
      write('17-more');
      ensureText(at('page'), `${page}echo new\n`, 0o755);
      await output('deploy');
      await output('rollback shop r1');
      expect(await ask("SELECT * FROM mails WHERE mail = 'a'")).toBe('A');
      ensureText(at('page'), page, 0o755);
      const back = await output('rollback shop r1 --with-data --yes');
      await run(`${/data back: +stellwerk (.*)/.exec(back)![1]} --yes`);
      await output(/then run: +stellwerk (.*)/.exec(back)![1]!);
      expect(await ask("SELECT * FROM mails WHERE mail = 'a'")).toBe('A');
    });

    step('refuses an image that lacks an extension of the data', async () => {
      write('17');
      expect(await run('deploy')).toMatchObject({
        code: 1,
        output: expect.stringContaining('uses the extension citext'),
      });
      expect(await ask("SELECT * FROM mails WHERE mail = 'a'")).toBe('A');
      await ask('DROP TABLE mails; DROP EXTENSION citext');
    });

    step('refuses another sort order, and rebuilds the indexes in an upgrade and after a restore', async () => {
      const [snapshot] = /\d{8}T\S+/.exec(await output('volumes snapshot shop/db-17')) ?? [];
      write('17-alpine');
      expect(await run('deploy')).toMatchObject({
        code: 1,
        output: expect.stringContaining('stellwerk db upgrade shop/db'),
      });
      expect(await found()).toBe('2000');
      await output('db upgrade --yes');
      expect([await ask("SELECT 'B' < 'a'"), await found()]).toEqual(['t', '2000']);

      expect(await run(`volumes restore shop/db-17 --at ${snapshot} --deadline 1h --yes`)).toMatchObject({
        code: 4,
        output: expect.stringContaining('db reindex shop/db'),
      });
      await cluster.until('the problem', async () =>
        (await run('status')).output.includes('stellwerk db reindex shop/db'),
      );
      expect(await found()).toContain('refused');
      await output('db reindex');
      await cluster.until('the database', async () => /^\d+$/.test(await found()));
      expect(await found()).toBe('2000');
    });

    step('repairs a database that is down, although the app has prepare', async () => {
      await ask("ALTER SYSTEM SET shared_preload_libraries = 'missing'");
      await run('restart shop/db --deadline 5s');
      await cluster.until('the outage', async () => (await found()).includes('refused'));
      write('17-alpine', 'SELECT', ', args: [--shared_preload_libraries=plpgsql]');
      await output('deploy');
      expect(await found()).toBe('2000');
    });
  },
);

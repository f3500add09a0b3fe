// `db load --from`, between two servers.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/features/databases/agent/server.ts';
import { fetchFrom } from '../../../src/features/databases/agent/stage.ts';
import type { Engine } from '../../../src/features/databases/engine.ts';
import { engines } from '../../../src/features/databases/engines.ts';
import { loadHints } from '../../../src/features/databases/load-hints.ts';
import { mariadb, mysql } from '../../../src/features/databases/mysql.ts';
import { originOf } from '../../../src/features/databases/origin.ts';
import { installed, LocalServer } from './local-server.ts';

const password = 'p@ss/$word "1"';

it.each(installed(...engines))(
  '$title copies a running server, and keeps its data after a refused login',
  async (engine) => {
    const { family, scheme } = engine;
    const [old, own] = [new LocalServer(engine), new LocalServer(engine)];
    onTestFinished(() => Promise.all([old.stop(), own.stop()]).then(() => {}));
    await Promise.all([old.start(), own.start()]);
    await old.sql(family === 'redis' ? 'set a 1' : readFileSync(new URL(`${family}.sql`, import.meta.url), 'utf8'));
    if (family === 'postgres')
      writeFileSync(join(old.data, 'pg_hba.conf'), 'host all u1 all scram-sha-256\nhost all all all trust\n');
    await old.sql(
      {
        postgres: `CREATE USER u1 SUPERUSER PASSWORD '${password}'; SELECT pg_reload_conf()`,
        mysql: `CREATE USER u1 IDENTIFIED BY '${password}'; GRANT ALL ON *.* TO u1`,
        redis: `acl setuser u1 on '>${password}' ~* +@all`,
      }[family],
    );
    const copy = async (token: string, given: string) => {
      const rest = family === 'redis' ? '' : `/app${engine.name === 'mysql' ? '?ssl-mode=REQUIRED' : ''}`;
      await fetchFrom(
        own,
        token,
        originOf(engine, `${scheme}://u1:${encodeURIComponent(given)}@127.0.0.1:${old.port}${rest}`),
      );
      await ask(own, 'commit', [token]);
    };
    const contents = async (server: LocalServer) =>
      family === 'redis'
        ? server.sql('keys *')
        : `${gunzipSync(await server.dump('plain'))}`.replace(/^(?:\\(?:un)?restrict|-- Dump completed).*/gm, '');
    await copy('a1', password);
    await expect(copy('a2', 'wrong')).rejects.toThrow(/authentication failed|Access denied|WRONGPASS/);
    expect(await contents(own)).toBe(await contents(old));
  },
);

function started(engine: Engine): Promise<LocalServer> {
  const server = new LocalServer(engine);
  onTestFinished(() => server.stop());
  return server.start();
}

async function copyShop(server: LocalServer, token: string, query = ''): Promise<void> {
  await fetchFrom(server, token, originOf(server.engine, `mysql://u1:secret@127.0.0.1:${server.port}/shop${query}`));
  await ask(server, 'commit', [token]);
}

const shop = `CREATE USER u1 IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO u1; CREATE DATABASE shop; USE shop;
  CREATE TABLE audit (a text); CREATE TABLE t (a text);
  CREATE TRIGGER link BEFORE INSERT ON t FOR EACH ROW SET NEW.a = 'https://shop.example.com'`;

it.each(installed(mariadb, mysql))('$title refuses programs that name their former database', async (engine) => {
  const server = await started(engine);
  await server.sql(shop);
  await copyShop(server, 'a');
  const heads = ['TRIGGER p AFTER INSERT ON t FOR EACH ROW', 'PROCEDURE p()', "EVENT p ON SCHEDULE AT '2037-01-01' DO"];
  for (const [index, head] of heads.entries()) {
    await server.sql(`CREATE ${head} INSERT INTO\n\`shop\`.audit VALUES ('a')`, 'shop');
    await expect(copyShop(server, `b${index}`)).rejects.toThrow(/^the \w+ p contains "shop\."/);
    await server.sql(`DROP ${head.split(' ')[0]} p`, 'shop');
  }
  expect(await server.sql('INSERT INTO t VALUES (1); SELECT a FROM t')).toBe('https://shop.example.com');
});

it.each(installed(mariadb, mysql))(
  '$title copies programs that use a table named like its database',
  async (engine) => {
    const server = await started(engine);
    await server.sql(`${shop}; CREATE TABLE shop (id int, title text, audit text, old text); CREATE TABLE \`old-t\` (a text);
    INSERT INTO shop (id, title) VALUES (1, 'one');
    CREATE TRIGGER named BEFORE UPDATE ON t FOR EACH ROW SET NEW.a = (SELECT \`shop\`.Title FROM shop WHERE shop.id = 1);
    CREATE PROCEDURE listed() SELECT shop.* FROM shop`);
    await copyShop(server, 'a');
    expect(await server.sql('INSERT INTO t VALUES (1); UPDATE t SET a = 2; SELECT a FROM t')).toBe('one');
    const bodies = ['shop.id FROM shop.shop', '1 FROM shop.audit', '1 FROM shop.`old-t`', '1 FROM shop.made_later'];
    for (const [index, body] of bodies.entries()) {
      await server.sql(`DROP PROCEDURE IF EXISTS p; CREATE PROCEDURE p() SELECT ${body}`, 'shop');
      await expect(copyShop(server, `b${index}`), body).rejects.toThrow(/^the routine p contains "shop\."/);
    }
  },
);

it.each(installed(mysql))('$title verifies the certificate of the other server', async (engine) => {
  const server = await started(engine);
  const pem = join(server.folder, 'own.pem');
  const request = 'req -x509 -newkey rsa:2048 -nodes -subj /CN=old -addext subjectAltName=IP:127.0.0.1'.split(' ');
  execFileSync('openssl', [...request, '-keyout', pem, '-out', pem], { stdio: 'pipe' });
  chmodSync(pem, 0o644);
  await server.sql(
    `${shop}; SET GLOBAL ssl_ca = '${pem}', ssl_cert = '${pem}', ssl_key = '${pem}'; ALTER INSTANCE RELOAD TLS`,
  );
  await expect(copyShop(server, 'a', '?sslaccept=strict')).rejects.toThrow('certificate verify failed');
  server.env.SSL_CERT_FILE = pem;
  await copyShop(server, 'b', '?sslaccept=strict');
  expect(await server.sql('SHOW TABLES')).toBe('audit\nt');
});

it.each(installed(...engines))(
  '$title discards the copy of a server that hangs, and advises if none listens',
  async (engine) => {
    const server = await started(engine);
    const silent = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const connected = once(silent, 'connection');
    const url = `${engine.scheme}://u:p@127.0.0.1:${(silent.address() as AddressInfo).port}/0?connect_timeout=0`;
    await fetchFrom(server, 'a', originOf(engine, url));
    const [socket] = await connected;
    onTestFinished(() => socket.destroy());
    await Promise.all([once(socket.resume(), 'end'), ask(server, 'discard', ['a'])]);
    await expect(ask(server, 'commit', ['a'])).rejects.toThrow('the load was killed');
    silent.close();
    await fetchFrom(server, 'b', originOf(engine, url));
    const reason = await ask(server, 'staged', ['b']).catch(String);
    expect(loadHints(url, reason), reason).toEqual([expect.stringContaining('key reaches')]);
  },
);

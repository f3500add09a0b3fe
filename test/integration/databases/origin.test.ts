// `db load --from`, between two servers.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { ask } from '../../../src/agent/databases/server.ts';
import { fetchFrom } from '../../../src/agent/databases/stage.ts';
import { engines } from '../../../src/apps/databases/engines.ts';
import { originOf } from '../../../src/apps/databases/origin.ts';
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

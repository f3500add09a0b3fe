// The verbs of the `db` commands on a PostgreSQL whose commits wait for another host.
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ask, outputOf } from '../../../src/features/databases/agent/server.ts';
import { waitingByHand } from '../../../src/features/databases/first-start.ts';
import { parsePosition } from '../../../src/features/databases/model/wal/segments.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { LogFolder } from '../../../src/features/databases/synchronous/log-folder.ts';
import { LogStream } from '../../../src/features/databases/synchronous/log-stream.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

async function started(): Promise<LocalServer> {
  const server = new LocalServer(postgres);
  onTestFinished(() => server.stop());
  await server.start();
  server.env.POSTGRES_DB = 'postgres';
  await server.sql("CREATE TABLE t AS SELECT 1 AS a; CREATE ROLE stellwerk_agent SUPERUSER LOGIN PASSWORD 'secret'");
  return server;
}

/** Afterwards, commits wait for the receiver of the epoch 0. */
function engage(server: LocalServer): Promise<unknown> {
  return until(() => server.run(...waitingByHand(server.port, 'always').words).catch(() => null));
}

describe.each(installed(postgres))('$title with a receiver of its log', { timeout: 120_000 }, () => {
  it('loads into the database to which the receiver is connected', async () => {
    const server = await started();
    const system = await server.sql('SELECT system_identifier FROM pg_control_system()');
    const end = parsePosition(await server.sql('SELECT pg_current_wal_flush_lsn()'));
    const stream = new LogStream(new LogFolder(join(server.folder, 'received', 'log')), 0, () => {});
    const login = { host: '127.0.0.1', port: server.port, user: 'stellwerk_agent', password: 'secret' };
    stream.steer({ logins: [login], base: { system, timeline: 1, segmentBytes: 2 ** 24, end } });
    const ended = stream.run();
    onTestFinished(async () => {
      await stream.stop();
      return ended;
    });
    await engage(server);
    for (const format of ['plain', 'custom']) {
      const dump = await server.dump(format);
      await server.sql('INSERT INTO t VALUES (2)');
      await server.load(dump);
      expect(await server.sql('SELECT sum(a) FROM t')).toBe('1');
    }
    expect(await server.sql("SELECT count(*) FROM pg_database WHERE datname ~ '^stellwerk'")).toBe('0');
  });

  it('is copied and repaired without that receiver, and the copy does not wait for it', async () => {
    const [source, target] = [await started(), await started()];
    await source.sql("CREATE DATABASE stellwerk_old_1; ALTER SYSTEM SET cluster_name = 'a\\b'");
    await engage(source);
    await ask(source, 'reindex', ['image']);
    await ask(target, 'import', [], outputOf(source, 'export'));
    expect(await ask(target, 'counts')).toBe(await ask(source, 'counts'));
    expect(await ask(source, 'altered')).toBe('cluster_name\n');
    const own = "SELECT name, setting FROM pg_file_settings WHERE sourcefile ~ 'auto.conf'";
    expect(await target.sql(own)).toBe('cluster_name|a\\b');

    await source.run(...waitingByHand(source.port, 'never').words);
    await source.sql('INSERT INTO t VALUES (2)');
  });
});

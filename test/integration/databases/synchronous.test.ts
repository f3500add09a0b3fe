// The receiver and the guard of `durability` against a real PostgreSQL.

import { once } from 'node:events';
import { closeSync, openSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Client } from 'pg';
import { describe, expect, it, onTestFinished } from 'vitest';
import { afterPassword } from '../../../src/features/databases/engine.ts';
import { checkWithCompletion } from '../../../src/features/databases/first-start.ts';
import { segmentAt } from '../../../src/features/databases/model/wal/segments.ts';
import { postgres } from '../../../src/features/databases/postgres.ts';
import { scriptCall } from '../../../src/features/databases/scripts.ts';
import type { Waiting } from '../../../src/features/databases/synchronous/at-start.ts';
import { type FolderState, LogFolder } from '../../../src/features/databases/synchronous/log-folder.ts';
import { LogStream, type Steering, type StreamNews } from '../../../src/features/databases/synchronous/log-stream.ts';
import { LogThread } from '../../../src/features/databases/synchronous/log-thread.ts';
import { agentRole } from '../../../src/features/databases/synchronous/names.ts';
import { PostgresPrimary } from '../../../src/features/databases/synchronous/primary.ts';
import { roleStatement } from '../../../src/features/databases/synchronous/role.ts';
import { closeSession, openSession } from '../../../src/features/databases/synchronous/session.ts';
import { packageRoot } from '../../../src/native/load.ts';
import { threadProgram } from '../../../src/native/thread-program.ts';
import { until } from '../../support/until.ts';
import { installed, LocalServer } from './local-server.ts';

const epoch = 1_800_000_000_123;
const patiently = { timeout: 60_000 };

async function started(...args: readonly string[]) {
  const server = new LocalServer(postgres);
  onTestFinished(() => server.stop());
  await server.start(['--min_wal_size=32MB', ...args], '1G');
  const login = { host: '127.0.0.1', port: server.port, user: agentRole, password: 'derived' };
  const inside = (sql: string) =>
    server.run(...scriptCall({ engine: postgres, port: server.port }, 'inside', [sql])).then(String);
  await inside(roleStatement(login.password, true));
  const logins = [login];
  const [primary, folder] = [new PostgresPrimary(), new LogFolder(join(server.folder, 'received', 'log'))];
  primary.use(login);
  onTestFinished(() => primary.close());
  async function connect(): Promise<Client> {
    const client = await openSession(
      { ...login, user: 'postgres', password: 'secret' },
      { name: 'app', settings: ['search_path=public'] },
    );
    onTestFinished(() => closeSession(client));
    return client;
  }
  const client = await connect();
  await client.query('CREATE TABLE entries (note text)');
  const system = (await client.query('SELECT system_identifier::text AS id FROM pg_control_system()')).rows[0].id;
  const look = () => primary.look(epoch);
  /** As if a copy had arrived now. */
  const baseNow = async () => ({ system, timeline: 1, segmentBytes: 2 ** 24, end: (await look()).position });
  function receive(base: Steering['base'], own = epoch) {
    const news: StreamNews[] = [];
    const stream = new LogStream(folder, own, (each) => news.push(each));
    stream.steer({ logins, base });
    const ended = stream.run();
    const stop = async (): Promise<void> => {
      await stream.stop();
      return ended;
    };
    onTestFinished(stop);
    return { news, ended, stop, steer: (next: Steering['base']) => stream.steer({ logins, base: next }) };
  }
  async function engage(): Promise<void> {
    await primary.await(epoch);
    await until(() => primary.barrier(epoch).catch(() => 0));
  }
  const insert = (rows = 1) =>
    client.query(`INSERT INTO entries SELECT repeat('x', 500) FROM generate_series(1, ${rows})`);
  /** Resolves when the commit waits. */
  async function blocked(): Promise<{ readonly done: Promise<unknown> }> {
    const done = insert();
    done.catch(() => {});
    await until(async () => (await look()).hasWaiters);
    return { done };
  }
  return { server, client, logins, inside, primary, folder, connect, look, baseNow, receive, engage, insert, blocked };
}

describe.each(installed(postgres))('the log of $title on another host', { timeout: 180_000 }, () => {
  it('has each commit, across segments and a restart of the receiver, and keeps only what the copy lacks', async () => {
    const { client, folder, look, baseNow, receive, engage, insert, blocked } = await started();
    const base = await baseNow();
    const first = receive(base);
    await engage();
    await insert(40_000);
    await client.query('SELECT pg_switch_wal()');
    await first.stop();
    const { done } = await blocked();
    const second = receive(base);
    await done;
    const verified = async (from: number) => {
      const { position } = await look();
      await insert();
      const { end, isWhole } = await folder.verify(folder.state() as FolderState, from);
      return isWhole && end > position;
    };
    expect(await verified(base.end)).toBe(true);

    const next = await baseNow();
    second.steer(next);
    expect(folder.segments(next)).toEqual([segmentAt(next.end, next)]);
    // These go into files that have had other records.
    await insert(40_000);
    expect(await verified(next.end)).toBe(true);
    expect(readdirSync(folder.path).length).toBeLessThan(10);
  });

  it('is not acknowledged until a copy reaches it, and lets the server shut down meanwhile', async () => {
    const { server, client, folder, look, baseNow, receive, engage, insert, blocked } = await started();
    const old = await baseNow();
    for (const _ of [1, 2, 3]) {
      await insert();
      await client.query('SELECT pg_switch_wal(); CHECKPOINT');
    }
    // The server has removed the log since that copy.
    const { steer, news } = receive(old);
    await until(() => news.some(({ kind }) => kind === 'connected') && (folder.state()?.start ?? 0) > old.end);
    await engage();
    const { done } = await blocked();
    expect([(await look()).received, folder.state()?.acknowledged]).toEqual([null, 0]);
    steer(await baseNow());
    await done;

    steer(null);
    await until(
      async () =>
        (await server.sql(
          'SELECT count(*) FROM pg_stat_replication WHERE flush_lsn IS NULL AND write_lsn IS NOT NULL',
        )) === '1',
    );
    await server.run('sh', '-c', 'kill -INT "$(head -n 1 "$PGDATA/postmaster.pid")"');
    await expect.poll(() => readdirSync(server.data), patiently).not.toContain('postmaster.pid');
  });

  it('shares a worker with another log, and each stops alone', async () => {
    const { server, logins, baseNow, engage, insert, blocked } = await started();
    const thread = new LogThread(threadProgram(pathToFileURL(join(packageRoot(), 'dist', 'log-worker.cjs'))));
    const [steering, crashes] = [{ logins, base: await baseNow() }, [] as unknown[]];
    function receive(own: number) {
      const listener = { onNews: () => {}, onCrash: (error: unknown) => void crashes.push(error) };
      const stream = thread.stream({ folder: join(server.folder, 'received', `${own}`), epoch: own }, listener);
      stream.steer(steering);
      onTestFinished(stream.stop);
      return stream;
    }
    const [awaited, other] = [receive(epoch), receive(1)];
    await engage();
    await until(async () => (await server.sql('SELECT count(flush_lsn) FROM pg_stat_replication')) === '2');
    await other.stop();
    await insert();
    await awaited.stop();
    const { done } = await blocked();
    receive(epoch);
    await done;
    expect(crashes).toEqual([]);
  });

  it('reports damage to an acknowledged part, and a gap', async () => {
    const { client, folder, baseNow, receive, insert, look } = await started();
    const base = await baseNow();
    const first = receive(base);
    await insert(100);
    const { position } = await look();
    await until(async () => ((await look()).received ?? 0) >= position);
    await first.stop();
    for (const _ of [1, 2, 3]) {
      await insert();
      await client.query('SELECT pg_switch_wal(); CHECKPOINT');
    }
    const second = receive(base);
    await second.ended;
    expect(second.news.at(-1)).toEqual({ kind: 'failed', why: 'gap' });

    const file = openSync(folder.segmentFile(segmentAt(base.end, base), base), 'r+');
    writeSync(file, 'damage', (base.end % base.segmentBytes) + 1_000);
    closeSync(file);
    expect((await folder.verify(folder.state() as FolderState, base.end)).isWhole).toBe(false);
    const third = receive(base);
    await third.ended;
    expect(third.news.at(-1)).toEqual({ kind: 'failed', why: 'damaged' });
  });

  it('reports a login that no rule admits', async () => {
    const { server, baseNow, receive } = await started();
    const base = await baseNow();
    await server.run('sh', '-c', 'printf "local all all trust\\nhost app all all trust\\n" > "$PGDATA/pg_hba.conf"');
    await server.sql('SELECT pg_reload_conf(); SELECT pg_sleep(0.5)');
    const { ended, news } = receive(base);
    await ended;
    expect(news.at(-1)).toEqual({ kind: 'failed', why: 'refused' });
  });

  it('arrives with a former password of the role too, and its absence is reported', async () => {
    const { server, logins, baseNow, receive } = await started();
    const base = await baseNow();
    const rules = `host all ${agentRole} all md5\\nlocal all all trust\\nhost all all all trust\\n`;
    await server.run('sh', '-c', `printf "${rules}" > "$PGDATA/pg_hba.conf"`);
    await server.sql('SELECT pg_reload_conf(); SELECT pg_sleep(0.5)');
    logins.unshift({ ...logins[0]!, password: 'of the next key' });
    const { news } = receive(base);
    await until(() => news.some(({ kind }) => kind === 'acknowledging'));
    expect(news[0]).toMatchObject({ kind: 'disconnected', reason: expect.stringContaining('password') });
    const sender = Number(await server.sql('SELECT pid FROM pg_stat_replication'));
    process.kill(sender, 'SIGSTOP');
    await until(() => news.at(-1)?.kind === 'unheard').finally(() => process.kill(sender, 'SIGCONT'));
    await until(() => news.at(-1)?.kind === 'connected');
  });

  it.each([
    ['an option', ['--synchronous_standby_names='], 'SELECT 1'],
    ['a standby of the user', [], "ALTER SYSTEM SET synchronous_standby_names = 'own'"],
  ])('leaves the setting to %s', async (_, args, statement) => {
    const { server, look } = await started(...args);
    await server.sql(statement);
    await server.sql('SELECT pg_reload_conf()');
    await expect.poll(look, patiently).toMatchObject({ awaited: null, isLax: true });
  });

  it('can be given up on a server that no longer admits the agents', async () => {
    const { server, primary, inside, look, engage, blocked } = await started();
    await engage();
    const { done } = await blocked();
    await server.run('sh', '-c', 'echo "host all postgres 127.0.0.1/32 trust" > "$PGDATA/pg_hba.conf"');
    await inside('SELECT pg_reload_conf()');
    const isRefused = (): Promise<boolean> => {
      primary.close();
      return look().then(
        () => false,
        (error) => error.code === '28000',
      );
    };
    await until(isRefused);
    primary.useInside(inside);
    expect(await look()).toMatchObject({ awaited: epoch, received: null, hasWaiters: true, isLax: false });
    await primary.await(null);
    await done;
  });

  it('is watched on a server that ends idle sessions', async () => {
    const { server, look } = await started();
    await server.sql('ALTER SYSTEM SET idle_session_timeout = 300');
    await server.sql('SELECT pg_reload_conf()');
    await look();
    await server.sql('SELECT pg_sleep(1)');
    expect((await look()).awaited).toBe(null);
  });

  it('can be given up while waiting commits have all connections', async () => {
    const { primary, connect, engage, blocked } = await started('--max_connections=6');
    await engage();
    const { done } = await blocked();
    primary.close();
    await until(() =>
      connect().then(
        () => false,
        () => true,
      ),
    );
    await primary.await(null);
    await done;
  });

  it('is awaited after a start exactly as the schedule says, and the first check does not wait', async () => {
    const { server, look, blocked } = await started();
    const { setPassword = '', check } = postgres.settings(2 ** 29);
    async function start(waiting: Waiting): Promise<number | null> {
      const checkCommand = {
        words: ['sh', '-c', afterPassword(setPassword, check)],
        intervalMs: 0,
        timeoutMs: 0,
        retries: 1,
      };
      const database = { engine: postgres.name, password: 'DB_PASSWORD' };
      rmSync(join(server.folder, 'has-password'), { force: true });
      await server.run(...checkWithCompletion({ database, checkCommand }, waiting)!.words);
      return (await look()).awaited;
    }
    expect([await start('guarded'), await start('always')]).toEqual([null, 0]);
    const { done } = await blocked();
    expect([await start('guarded'), await start('never')]).toEqual([0, null]);
    await done;
    await server.sql('ALTER SYSTEM SET default_transaction_read_only = on');
    await server.sql('SELECT pg_reload_conf(); SELECT pg_sleep(0.5)');
    expect([await start('never'), await start('always')]).toEqual([null, 0]);
  });
});

it('gives up on a server that falls silent after the login', { timeout: 20_000 }, async () => {
  const [accepted, ready] = ['520000000800000000', '5a0000000549'];
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', () => socket.write(Buffer.from(accepted + ready, 'hex'))),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const login = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, user: 'postgres', password: '' };
  await expect(openSession(login, { name: 'receiver' })).rejects.toThrow('timeout');
});

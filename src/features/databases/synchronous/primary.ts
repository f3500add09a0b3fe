// Reads and changes for which receiver the commits of a PostgreSQL wait.
import type { Client } from 'pg';
import { parsePosition } from '../model/wal/segments.ts';
import { receiverName, receiverPattern } from './names.ts';
import { closeSession, type Login, openSession, stateOf } from './session.ts';

export interface PrimaryReport {
  readonly awaited: number | null;
  readonly position: number;
  readonly received: number | null;
  readonly hasWaiters: boolean;
  readonly isLax: boolean;
}

const name = 'stellwerk';
const tooManyConnections = '53300';
const queryMs = 10_000;
const awaitedEpoch = `substring(current_setting('synchronous_standby_names') FROM '${receiverPattern}')`;
const overridden = "SELECT FROM pg_settings WHERE name = 'synchronous_standby_names' AND source = 'command line'";

export class PostgresPrimary {
  #login: Login | undefined;
  #client: Client | undefined;
  #inside: ((sql: string) => Promise<string>) | undefined;
  /** An option of the server hides our setting. */
  #isOverridden = false;

  /** Another login, as after a restart, gets another connection. */
  use(login: Login): void {
    if (JSON.stringify(login) !== JSON.stringify(this.#login)) this.close();
    [this.#login, this.#inside] = [login, undefined];
  }

  /** For a server that admits no login. `run` returns the output of psql in its container. */
  useInside(run: (sql: string) => Promise<string>): void {
    this.close();
    this.#inside = run;
  }

  get isConnected(): boolean {
    return this.#client !== undefined;
  }

  async look(epoch: number): Promise<PrimaryReport> {
    const row = await this.#ask(`SELECT ${awaitedEpoch} AS awaited, pg_current_wal_flush_lsn()::text AS position,
(SELECT max(flush_lsn)::text FROM pg_stat_replication WHERE application_name = '${receiverName(epoch)}') AS received,
EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep') AS waiters,
current_setting('synchronous_commit') IN ('off', 'local') OR current_setting('fsync') = 'off'
OR current_setting('synchronous_standby_names') <> '' AND ${awaitedEpoch} IS NULL AS lax`);
    return {
      awaited: row.awaited === null ? null : Number(row.awaited),
      position: parsePosition(`${row.position}`),
      received: row.received === null ? null : parsePosition(`${row.received}`),
      hasWaiters: row.waiters === true,
      isLax: row.lax === true || this.#isOverridden,
    };
  }

  async await(epoch: number | null): Promise<void> {
    const change =
      epoch === null ? 'RESET synchronous_standby_names' : `SET synchronous_standby_names = '${receiverName(epoch)}'`;
    await this.#ask(`ALTER SYSTEM ${change}`);
    await this.#ask('SELECT pg_reload_conf()');
  }

  /**
   * Commits wait only after the checkpointer has read the setting. A new session that has the setting proves that the
   * checkpointer has its signal, and it handles that between two checkpoints at the latest.
   */
  async barrier(epoch: number): Promise<number> {
    const client = await this.#open({});
    try {
      const { rows } = await client.query(`SELECT ${awaitedEpoch} AS awaited`);
      if (Number(rows[0]?.awaited) !== epoch) throw new Error('the server does not have the setting yet');
      await client.query('CHECKPOINT');
      await client.query('CHECKPOINT');
      return parsePosition(
        (await client.query('SELECT pg_current_wal_flush_lsn()::text AS position')).rows[0].position,
      );
    } finally {
      closeSession(client);
    }
  }

  /** A container stops when its connections have ended. The receiver leaves last, so that all commits get their answer. */
  async leaveIfLast(): Promise<boolean> {
    const { busy } = await this.#ask(`SELECT EXISTS (SELECT FROM pg_stat_activity
WHERE client_addr IS NOT NULL AND pid <> pg_backend_pid() AND application_name !~ '${receiverPattern}') AS busy`);
    if (busy) return false;
    await this.#ask(
      `SELECT count(pg_terminate_backend(pid)) FROM pg_stat_replication WHERE application_name ~ '${receiverPattern}'`,
    );
    this.close();
    return true;
  }

  /** The commands of Stellwerk connect through loopback. */
  async evict(): Promise<void> {
    await this.#ask(`SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
WHERE client_addr <> '127.0.0.1' AND pid <> pg_backend_pid() AND application_name !~ '${receiverPattern}'`);
  }

  close(): void {
    if (this.#client !== undefined) closeSession(this.#client);
    this.#client = undefined;
  }

  /** Commits that wait can take all connections. Those for replication are counted apart. */
  #open(limits: { readonly queryMs?: number }): Promise<Client> {
    const login = this.#login as Login;
    return openSession(login, { name, ...limits }).catch((error) => {
      if (stateOf(error) !== tooManyConnections) throw error;
      return openSession(login, { name, ...limits, replicates: true });
    });
  }

  async #ask(sql: string): Promise<Readonly<Record<string, unknown>>> {
    if (this.#inside !== undefined) {
      const output = await this.#inside(sql.startsWith('SELECT') ? `SELECT to_json(t) FROM (${sql}) AS t` : sql);
      return JSON.parse(/^\{.*/m.exec(output)?.[0] ?? '{}');
    }
    const isNew = this.#client === undefined;
    this.#client ??= await this.#open({ queryMs });
    try {
      if (isNew) this.#isOverridden = (await this.#client.query(overridden)).rows.length > 0;
      return (await this.#client.query(sql)).rows[0] ?? {};
    } catch (error) {
      this.close();
      throw error;
    }
  }
}

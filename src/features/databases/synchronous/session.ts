// The connections of agents to a PostgreSQL with synchronous commits.
import { Client, type ClientConfig, type QueryConfig } from 'pg';

export interface Login {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

/** The defaults of the database must neither end these sessions nor fill its log with their statements. */
const usual = [
  'statement_timeout=0',
  'default_transaction_read_only=off',
  'log_statement=none',
  'log_duration=off',
  'log_min_duration_statement=-1',
];
/** Older servers refuse these as options. */
const laterLimits = "'idle_session_timeout', 'transaction_timeout'";
const connectMs = 3_000;

export interface SessionOptions {
  readonly name: string;
  /** With a database, such a connection needs no line of its own in pg_hba.conf. It can run SQL too. */
  readonly replicates?: boolean;
  readonly settings?: readonly string[];
  readonly queryMs?: number;
}

/** It uses the database `postgres`, because a load replaces that of the app. A lost connection fails the next query. */
export async function openSession(login: Login, options: SessionOptions): Promise<Client> {
  const { name, replicates, settings = [], queryMs } = options;
  const client = new Client({
    ...login,
    database: 'postgres',
    ssl: false,
    application_name: name,
    options: [...usual, 'search_path=pg_catalog', ...settings].map((each) => `-c ${each}`).join(' '),
    connectionTimeoutMillis: connectMs,
    ...(queryMs !== undefined && { query_timeout: queryMs }),
    ...(replicates && { replication: 'database' }),
  } as ClientConfig);
  client.on('error', () => {});
  try {
    await client.connect();
    const text = `SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN (${laterLimits})`;
    await client.query({ text, query_timeout: connectMs } as QueryConfig);
    return client;
  } catch (error) {
    closeSession(client);
    throw error;
  }
}

/** It does not wait for a server that hangs. */
export function closeSession(client: Client): void {
  client.end().catch(() => {});
  client.connection.stream.destroy();
}

/** The SQLSTATE of an error of the server. */
export function stateOf(error: unknown): string | undefined {
  return (error as { readonly code?: string }).code;
}

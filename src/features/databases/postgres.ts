import { type Engine, mebibyte, shareOf } from './engine.ts';

const sigint = 2;
/** The server of the entry point, which creates the database, does not listen on TCP. */
const client = '-h 127.0.0.1 -U "$POSTGRES_USER" -d template1';
/** The password must reach neither the log nor the statistics, which are in the volume. */
const unrecorded = [
  'log_statement=none',
  'log_min_duration_statement=-1',
  'log_min_error_statement=panic',
  'pg_stat_statements.track=none',
  'pgaudit.log=none',
];

export function setPasswordWith(settings: readonly string[]): string {
  const login = `PGPASSWORD=$POSTGRES_PASSWORD PGOPTIONS='${[...unrecorded, ...settings].map((each) => `-c ${each}`).join(' ')}'`;
  return `printf '%s\\n' '\\set new \`printf %s "$POSTGRES_PASSWORD"\`' "ALTER ROLE CURRENT_USER PASSWORD :'new'" | ${login} psql -Xq -v ON_ERROR_STOP=1 ${client}`;
}

export const postgres: Engine = {
  name: 'postgres',
  title: 'PostgreSQL',
  family: 'postgres',
  officialImage: 'postgres',
  images: /^(?:postgres|postgis|pgvector|pgvecto-rs|timescaledb|paradedb)$/,
  programs: ['postgres'],
  versionVariable: 'PG_MAJOR',
  versionParts: 1,
  opensOlderFiles: false,
  port: 5432,
  memoryBytes: 512 * mebibyte,
  urlVariable: 'DATABASE_URL',
  scheme: 'postgresql',
  loginVariables: { user: 'POSTGRES_USER', password: 'POSTGRES_PASSWORD', database: 'POSTGRES_DB' },
  dataPath: (version) => (Number(version) < 18 ? '/var/lib/postgresql/data' : '/var/lib/postgresql'),
  settings(memoryBytes) {
    const sizes = {
      shared_buffers: shareOf(memoryBytes, 1 / 4),
      effective_cache_size: shareOf(memoryBytes, 3 / 4),
      maintenance_work_mem: Math.min(2048, shareOf(memoryBytes, 1 / 16)),
      work_mem: shareOf(memoryBytes, 1 / 256, 2),
    };
    return {
      args: ['postgres', ...Object.entries(sizes).map(([name, size]) => `--${name}=${size}MB`)],
      environ: { POSTGRES_USER: 'postgres', POSTGRES_DB: 'app' },
      setPassword: setPasswordWith([]),
      check: `pg_isready -q ${client}`,
      // After SIGTERM, the server would wait for all clients to leave.
      stopSignal: sigint,
      // Parallel queries exchange their rows there.
      shmBytes: shareOf(memoryBytes, 1 / 4, 64) * mebibyte,
    };
  },
};

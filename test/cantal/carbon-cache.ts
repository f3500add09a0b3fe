import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../support/free-port.ts';
import { until } from '../support/until.ts';

export const hasCarbon =
  spawnSync('carbon-cache', ['--version']).error === undefined && spawnSync('whisper-fetch').error === undefined;
export const withoutCarbon = 'graphite-carbon is missing (apt-get install graphite-carbon)';

/** Debian's carbon-cache with a resolution of one second and its own folder. */
export interface CarbonCache {
  readonly port: number;
  start(): Promise<void>;
  kill(): Promise<void>;
  /** The value that whisper has stored for a time in seconds; null: none. */
  valueAt(path: string, seconds: number): Promise<number | null>;
  /** The values that are stored already for times after this one. */
  valuesSince(path: string, seconds: number): readonly number[];
  remove(): Promise<void>;
}

export async function carbonCache(): Promise<CarbonCache> {
  const dir = mkdtempSync(join(tmpdir(), 'carbon-'));
  const [port, pickle, query] = await Promise.all([freePort(), freePort(), freePort()]);
  for (const name of ['conf', 'storage/whisper', 'log']) mkdirSync(join(dir, name), { recursive: true });
  writeFileSync(
    join(dir, 'conf/carbon.conf'),
    `[cache]
STORAGE_DIR = ${dir}/storage
CONF_DIR = ${dir}/conf
LOG_DIR = ${dir}/log
PID_DIR = ${dir}
LOCAL_DATA_DIR = ${dir}/storage/whisper
MAX_CACHE_SIZE = inf
MAX_UPDATES_PER_SECOND = inf
MAX_CREATES_PER_MINUTE = inf
LINE_RECEIVER_INTERFACE = 127.0.0.1
LINE_RECEIVER_PORT = ${port}
PICKLE_RECEIVER_INTERFACE = 127.0.0.1
PICKLE_RECEIVER_PORT = ${pickle}
CACHE_QUERY_INTERFACE = 127.0.0.1
CACHE_QUERY_PORT = ${query}
ENABLE_LOGROTATION = False
CARBON_METRIC_INTERVAL = 0
`,
  );
  writeFileSync(join(dir, 'conf/storage-schemas.conf'), '[all]\npattern = .*\nretentions = 1s:1d\n');
  let child: ChildProcess | null = null;
  const kill = async (): Promise<void> => {
    if (child === null) return;
    const gone = once(child, 'exit');
    child.kill('SIGKILL');
    await gone;
    child = null;
  };
  const stored = (path: string, from: number, to: number): ReadonlyMap<number, number> => {
    const file = join(dir, 'storage/whisper', `${path.replaceAll('.', '/')}.wsp`);
    const words = [`--from=${from}`, `--until=${to}`, file];
    const lines = spawnSync('whisper-fetch', words, { encoding: 'utf8' }).stdout.trim().split('\n');
    const values = lines.map((line) => line.split('\t').map(Number) as [number, number]);
    return new Map(values.filter(([, value]) => Number.isFinite(value)));
  };
  return {
    port,
    kill,
    async start() {
      const words = [`--config=${dir}/conf/carbon.conf`, '--nodaemon', 'start'];
      child = spawn('carbon-cache', words, { stdio: 'ignore', env: { ...process.env, GRAPHITE_ROOT: dir } });
      await until(() => listens(port), { what: 'carbon-cache listens' });
    },
    async valueAt(path, seconds) {
      const found = await until(
        () => {
          const value = stored(path, seconds - 1, seconds).get(seconds);
          return value !== undefined && { value };
        },
        { what: `carbon-cache has stored ${path} at ${seconds}`, intervalMs: 100 },
      );
      return found.value;
    },
    valuesSince: (path, seconds) => [...stored(path, seconds, Math.ceil(Date.now() / 1000)).values()],
    async remove() {
      await kill();
      rmSync(dir, { recursive: true, force: true });
    },
  };
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1')
      .on('connect', () => {
        socket.destroy();
        resolve(true);
      })
      .on('error', () => resolve(false));
  });
}

import { databasesObstacle } from '../../test/soak/apps/volumes/databases.ts';
import { clusterObstacle, DeployCluster } from '../../test/support/cluster/deploy-cluster.ts';
import { chosenParts } from '../parts.ts';
import { messageOf } from '../programs.ts';
import { type BenchRow, failedRow } from '../row.ts';
import { deviceRates } from './devices.ts';
import { firstCopy } from './first-copy.ts';
import { writeLag } from './lag.ts';
import { loggedRates, synchronousRates } from './logged.ts';
import { type Content, idle, moves } from './moves.ts';
import { postgresLoad } from './postgres.ts';
import { distantDumps, distantFiles } from './streams.ts';
import { upgrade } from './upgrade.ts';

interface Part {
  /** How much data a pool must hold. */
  readonly bytes: number;
  /** The pools begin small, because only one host needs that much. */
  readonly grows?: true;
  readonly hosts?: number;
  readonly run: (cluster: DeployCluster) => AsyncIterable<BenchRow>;
}

function setting(name: string, usual: number): number {
  const value = Number(process.env[name] ?? usual);
  if (!Number.isInteger(value) || value < 1) throw new Error(`${name} must be a positive whole number`);
  return value;
}

function movePart(content: Content): Part {
  return { bytes: content.files * content.fileBytes, run: (cluster) => moves(cluster, content) };
}

/** The pool of the receiver also gets the copy of the peer. */
function copyPart(content: Content): Part {
  return { bytes: 2 * content.files * content.fileBytes, run: (cluster) => firstCopy(cluster, content) };
}

function clusterParts(seconds: number): Readonly<Record<string, Part>> {
  const [small, large] = [setting('VOLUMES_MB', 1_000), setting('VOLUMES_LARGE_MB', 10_000)];
  const files = setting('VOLUMES_FILES', 100_000);
  const [streamed, database] = [setting('VOLUMES_STREAM_MB', 1_000), setting('VOLUMES_DATABASE_MB', 700)];
  const megabytes = { title: `${small} MB`, files: small, fileBytes: 1e6, withRsync: true, maxSeconds: 5 };
  const smallFiles = { title: `${files} files`, files, fileBytes: 4_096, withRsync: true };
  return {
    postgres: { bytes: 2 ** 30, run: (cluster) => postgresLoad(cluster, seconds) },
    log: { bytes: 2 ** 31, hosts: 3, run: (cluster) => loggedRates(cluster, seconds) },
    synchronous: { bytes: 2 ** 30, hosts: 3, run: (cluster) => synchronousRates(cluster, Math.ceil(seconds / 2)) },
    lag: { bytes: 0, run: (cluster) => writeLag(cluster, seconds) },
    idle: { bytes: 0, run: (cluster) => idle(cluster, seconds / 2) },
    copy: copyPart(megabytes),
    'copy-files': copyPart(smallFiles),
    move: movePart(megabytes),
    files: movePart(smallFiles),
    cp: { bytes: 2e6 * streamed, run: (cluster) => distantFiles(cluster, streamed) },
    dumps: { bytes: 7e6 * database, run: (cluster) => distantDumps(cluster, database) },
    upgrade: { bytes: 4e6 * database, grows: true, run: (cluster) => upgrade(cluster, database) },
    large: movePart({ title: `${large} MB`, files: large, fileBytes: 1e6, withRsync: false }),
  };
}

/** Each part but `devices` gets a new cluster. VOLUMES_PART selects parts. */
export async function measure(): Promise<readonly BenchRow[]> {
  const obstacle = clusterObstacle() ?? databasesObstacle();
  if (obstacle !== null) throw new Error(obstacle);
  const seconds = setting('VOLUMES_SECONDS', 30);
  const parts = clusterParts(seconds);
  const names = [...Object.keys(parts), 'devices'];
  const usual = names.filter((name) => name !== 'large');
  const wanted = chosenParts('VOLUMES_PART', names, usual);
  const rows: BenchRow[] = [];
  for (const [name, { bytes, grows, hosts = 2, run }] of Object.entries(parts)) {
    if (!wanted.includes(name)) continue;
    const [cluster, startMs] = [new DeployCluster(hosts), performance.now()];
    try {
      const poolBytes = Math.ceil((1.15 * bytes) / 2 ** 30 + 1) * 2 ** 30;
      await cluster.start({ pool: { bytes: grows ? 2 ** 31 : poolBytes, maxBytes: 3 * poolBytes } });
      for await (const row of run(cluster)) rows.push(row);
    } catch (error) {
      process.stderr.write(cluster.logs());
      rows.push(failedRow('volumes', name, messageOf(error)));
    } finally {
      await cluster.stop();
    }
    process.stderr.write(`volumes: the part ${name} took ${Math.round((performance.now() - startMs) / 1000)} s\n`);
  }
  if (wanted.includes('devices')) {
    const failed = (error: unknown): readonly BenchRow[] => [failedRow('volumes', 'devices', messageOf(error))];
    rows.push(...(await deviceRates(Math.ceil(seconds / 5)).catch(failed)));
  }
  return rows;
}

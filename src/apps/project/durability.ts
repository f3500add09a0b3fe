// Decides whether the hosts keep the log of a database, and whether its commits may wait for a second host.
import { posix } from 'node:path';
import { isBelow } from '../../config/paths.ts';
import { engineNamed } from '../../features/databases/engines.ts';
import { firstLoggedVersion } from '../../features/databases/logged.ts';
import { postgres } from '../../features/databases/postgres.ts';
import type { ReleaseProcess, VolumeStorage } from '../model/release.ts';
import type { ProgramInput } from './program/input.ts';
import { type PostgresSetup, postgresSetupOf } from './program/postgres-setup.ts';
import type { VolumeMount } from './program/sharing.ts';

type Process = Pick<ReleaseProcess, 'database' | 'volumes' | 'port' | 'autoscale'>;
export type BuiltProcess = readonly [ProgramInput, Process];

/** The values with which commits do not wait, or the log cannot be sent. */
const contrary: Readonly<Record<string, RegExp>> = {
  synchronous_standby_names: /^/,
  synchronous_commit: /^(?:of|f|n|0|local)/i,
  fsync: /^(?:of|f|n|0)/i,
  allow_alter_system: /^(?:of|f|n|0)/i,
  wal_level: /^minimal/i,
  max_wal_senders: /^[01]$/,
};

function hasDataInVolume({ declared, tree }: ProgramInput, { settings }: PostgresSetup): boolean {
  const folder = settings.get('data_directory');
  // The official images name the folder. A value that this machine lacks is no path, and has passed this check before.
  if (folder === undefined || !posix.isAbsolute(folder)) return folder !== undefined;
  return [...(declared.keys.volumes?.keys() ?? [])].some((point) => isBelow(tree.resolve(folder), tree.resolve(point)));
}

/** Why the hosts cannot keep the log. */
function logObstacle([input, { database, volumes }]: BuiltProcess, setup: PostgresSetup): string | undefined {
  const engine = engineNamed(database?.engine);
  if (engine === undefined) return 'only a PostgreSQL server with a volume has this key; remove it';
  if (engine !== postgres)
    return `only PostgreSQL has this key. For ${engine.title}, remove it; "failover: auto" in the key storage continues from a copy, which lacks the last seconds`;
  if (!(Number(database?.version) >= firstLoggedVersion))
    return `it needs PostgreSQL ${firstLoggedVersion} or later; see "stellwerk db upgrade"`;
  if (volumes.length !== 1) return `it needs a database with exactly one volume, but it has ${volumes.join(' and ')}`;
  if (input.project.manifest.keys.storage?.get(volumes[0] ?? '')?.snapshots === false)
    return 'it needs snapshots; remove "snapshots: false" from the key storage';
  if (!input.declared.database && !hasDataInVolume(input, setup))
    return 'it needs the data in the volume; mount that at the folder in PGDATA';
  if (setup.hasLogElsewhere) return 'it needs the log in the data folder; remove POSTGRES_INITDB_WALDIR or --waldir';
  return setup.isReplica ? 'a replica has no commits of its own; remove this key' : undefined;
}

/** Why commits cannot wait for a second host, although the log is kept. */
function waitObstacle(
  [{ project }, { volumes, port }]: BuiltProcess,
  { settings }: PostgresSetup,
  mounts: readonly VolumeMount[],
): string | undefined {
  const [name = ''] = volumes;
  if (project.manifest.keys.storage?.get(name)?.copies === 0)
    return 'it needs a copy; remove "copies: 0" from the key storage';
  if (port === 'none') return 'the second host must connect to the server; remove "port: none"';
  const users = mounts.flatMap(({ volume, program }) => (volume === name ? program : []));
  const other = mounts.find(({ volume, program }) => volume !== name && users.includes(program));
  if (other)
    return `${other.program} has its volume together with another volume, whose last writes a failover would lose; separate ${name} and ${other.volume}`;
  const [setting] =
    [...settings].find(([key, value]) => Object.hasOwn(contrary, key) && contrary[key]?.test(value)) ?? [];
  return setting && `the option ${setting} of the server would break its promise; remove that option`;
}

/**
 * The storage of the volume whose log the hosts keep for this process, or null. `given` is what the key `storage` says.
 * Throws a ManifestError if the process asks for a durability that it cannot have.
 */
export function loggedStorage(
  built: BuiltProcess,
  mounts: readonly VolumeMount[],
  given: Readonly<Record<string, VolumeStorage>>,
): readonly [volume: string, VolumeStorage] | null {
  const [input, { database, volumes, autoscale }] = built;
  const { declared, project } = input;
  const wish = declared.keys.durability;
  // A process that is defined by hand gets its log through this key.
  if (!wish && !(database && (declared.database || project.compose))) return null;
  const setup = postgresSetupOf(input);
  const unlogged = logObstacle(built, setup);
  const obstacle = unlogged ?? waitObstacle(built, setup, mounts);
  if (obstacle && wish && wish !== 'off') throw project.manifest.errorAt(declared.pathOf('durability'), obstacle);
  if (unlogged) return null;
  const [name = ''] = volumes;
  const logged = { ...given[name], log: true } as const;
  if (wish === 'off' || obstacle) return [name, { ...logged, durability: 'off' }];
  // A stage and a database that may sleep have no default, so they still need their `failover: auto`.
  if (!wish && (project.stage || autoscale?.sleepAfterMs)) return [name, logged];
  const { failover, copies } = project.manifest.keys.storage?.get(name) ?? {};
  const { failover: _, ...withoutLease } = logged;
  return [
    name,
    {
      ...withoutLease,
      ...(wish && { durability: wish }),
      ...(failover === 'manual' && { manualFailover: true }),
      // A second copy shortens the wait for another receiver.
      ...(wish === 'strict' && copies == null && { copies: 2 }),
    },
  ];
}

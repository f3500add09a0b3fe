// The key `durability` of an entry of `databases`.
import { engineNamed } from '../../features/databases/engines.ts';
import { firstLoggedVersion } from '../../features/databases/logged.ts';
import { postgres } from '../../features/databases/postgres.ts';
import type { VolumeStorage } from '../model/release.ts';
import type { Declared, Manifest } from './manifest/manifest.ts';
import type { Mistake } from './manifest/rules.ts';
import { volumeNames } from './manifest/volume-use.ts';

/** Settings with which commits do not wait, or the log cannot be sent. */
const contrary =
  /(?:^|\s|-c|--)((?:synchronous[_-]standby[_-]names(?==)|synchronous[_-]commit(?==(?!on|remote))|fsync(?==(?!on))|wal[_-]level(?==minimal)|max[_-]wal[_-]senders(?==[01]\b)))|(?:^|\s)(-F)(?:\s|$)/i;

function mistakeOf({ database, keys }: Declared, storage: Manifest['keys']['storage']): string | undefined {
  const engine = engineNamed(database?.engine);
  if (engine !== postgres)
    return `only PostgreSQL has this key. For ${engine?.title}, remove it; "failover: auto" in the key storage continues from a copy, which lacks the last seconds`;
  if (Number(database?.version) < firstLoggedVersion)
    return `it needs PostgreSQL ${firstLoggedVersion} or later; see "stellwerk db upgrade"`;
  const [volume = '', ...others] = new Set(volumeNames(keys.volumes ?? new Map()));
  if (volume === '' || others.length > 0) return 'it needs a database with exactly one volume';
  const { failover, copies, snapshots } = storage?.get(volume) ?? {};
  if (failover === 'manual') return 'it includes "failover: auto"; remove "failover: manual" from the key storage';
  if (copies === 0) return 'it needs a copy; remove "copies: 0" from the key storage';
  if (snapshots === false) return 'it needs snapshots; remove "snapshots: false" from the key storage';
  if (keys.environ?.get('POSTGRES_DB') === 'postgres')
    return 'the hosts stay connected to the database postgres, so a load could not replace it; set POSTGRES_DB to another name';
  const { run, args } = keys;
  const words = [...(!run ? [] : run.kind === 'words' ? run.words : [run.script]), ...(args ?? [])];
  const [, setting, flag] = contrary.exec(words.join(' ')) ?? [];
  return (setting ?? flag) && `the option ${setting ?? flag} of the server would break its promise; remove that option`;
}

export function durabilityMistakes({ processes, keys }: Manifest): readonly Mistake[] {
  return processes.flatMap((process): readonly Mistake[] => {
    const text = process.durability && mistakeOf(process, keys.storage);
    return text ? [[process.pathOf('durability'), text]] : [];
  });
}

/** What the key adds to the storage of each volume. With `strict`, a second copy shortens the wait for another receiver. */
export function durableStorage({ processes, keys }: Manifest): readonly (readonly [string, VolumeStorage])[] {
  return processes.flatMap(({ durability, keys: { volumes } }) => {
    const [name] = volumeNames(volumes ?? new Map());
    if (durability === undefined || name === undefined) return [];
    const hasTwo = durability === 'strict' && keys.storage?.get(name)?.copies == null;
    return [[name, { durability, log: true, failover: 'auto', ...(hasTwo && { copies: 2 }) }] as const];
  });
}

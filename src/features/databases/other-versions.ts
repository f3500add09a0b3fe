// The volume of an entry of `databases` has its version in its name. So names tell versions where no release does: after the
// removal of an app, in another app, and in backups.

import type { Release } from '../../apps/model/release.ts';
import { groupBy } from '../../base/group-by.ts';
import { isEntry, titleOf } from './engines.ts';
import { type Database, databasesOf } from './of-release.ts';
import { allowOption, versionStep } from './versions.ts';

export interface OtherVersion {
  readonly database: Database;
  readonly volume: string;
  readonly version: string;
  readonly isNewer: boolean;
}

/** Those of `volumes` that have the files of another version of an entry, newest first. */
export function otherVersions(release: Release, volumes: readonly string[]): readonly OtherVersion[] {
  const found = databasesOf(release).flatMap((database) => {
    const { name, facts, process } = database;
    return volumes.flatMap((volume) => {
      const [, stem, numbers] = /^(.*?)-(\d+(?:-\d+)?)$/.exec(volume) ?? [];
      if (!isEntry(facts) || stem !== name || numbers === undefined || process.volumes.includes(volume)) return [];
      const version = numbers.replace('-', '.');
      return { database, volume, version, isNewer: versionStep(facts, { ...facts, version }) > 0 };
    });
  });
  return found.sort((a, b) => b.version.localeCompare(a.version, 'en', { numeric: true }));
}

/** Null: the databases of `release` lose nothing of `volumes`, which the app `owner` has. */
export function otherVersionRefusal(owner: string, release: Release, volumes: readonly string[]): string | null {
  const byDatabase = groupBy(otherVersions(release, volumes), ({ database }) => database.name);
  return (
    [...byDatabase.values()].flatMap(([newest]) => (newest ? refusalOf(owner, newest, volumes) : [])).join('\n') || null
  );
}

function refusalOf(
  owner: string,
  { database, volume, version, isNewer }: OtherVersion,
  volumes: readonly string[],
): string {
  const own = database.process.volumes.find((each) => volumes.includes(each));
  if (own !== undefined)
    return `${owner} has data of ${database.name} in the volumes "${own}" and "${volume}". The newer one may be from an upgrade that was completed, interrupted or undone; see "stellwerk volumes list ${owner}". To start on "${own}", add ${allowOption}.`;
  return [
    `${owner} has data of ${database.name} in the volume "${volume}", but this release has ${titleOf(database.facts)}.`,
    // The name of the volume does not tell its engine.
    `Write the engine of that data with the version ${version} in the project, and deploy${isNewer ? '' : '; then "stellwerk db upgrade" takes it to a newer version'}.`,
    `To start without that data, add ${allowOption}.`,
  ].join(' ');
}

/** `host` is that of the present volume. */
export function otherBackupText({ database, volume, version }: OtherVersion, id: string, host: string): string {
  return [
    `The backup ${id} has the volume "${volume}", from another version than ${titleOf(database.facts)}. To return to it, run:  stellwerk backups restore ${database.app}/${volume} --backup ${id} --host ${host}`,
    `Then write the version ${version} in the project, and deploy with ${allowOption}.`,
  ].join('\n');
}

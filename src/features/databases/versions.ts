// Finds the databases of a release that would start on files of another version, or without their data.
import type { DatabaseFacts, Release, ReleaseProcess } from '../../apps/model/release.ts';
import { engineNamed, factsOf, isEntry, titleOf } from './engines.ts';

type Processes = Pick<Release, 'processes'>;

export const allowOption = '--allow-version-change';

/** Positive if `b` is newer. `11` and `11.4` may be the same. */
export function versionStep({ version: a = '' }: DatabaseFacts, { version: b = '' }: DatabaseFacts): number {
  const [from, to] = [a, b].map((each) => (each === '' ? [] : each.split('.').map(Number))) as [number[], number[]];
  return from.map((part, index) => (to[index] ?? part) - part).find((step) => step !== 0) ?? 0;
}

export function sharesVolume(a: ReleaseProcess, b: ReleaseProcess): boolean {
  return a.volumes.some((name) => b.volumes.includes(name));
}

/** Whether only `db upgrade` takes the data along. */
export function needsCopy(before: ReleaseProcess, after: ReleaseProcess): boolean {
  const [from, to] = [factsOf(before), factsOf(after)];
  if (from === null || to === null) return false;
  if (isEntry(from) && isEntry(to) && !sharesVolume(before, after)) return true;
  const step = versionStep(from, to);
  if (engineNamed(to.engine)?.opensOlderFiles) return from.engine === to.engine && step < 0;
  return from.engine !== to.engine || step !== 0;
}

/** The image creates its user and database only in an empty volume, so other names would hide the data from the app. */
export function renamingRefusal(
  name: string,
  { environ: before }: DatabaseFacts,
  { environ: after }: DatabaseFacts,
): string | null {
  const changed = Object.entries(before ?? {}).filter(([key, value]) => (after?.[key] ?? value) !== value);
  if (changed.length === 0) return null;
  const values = changed.map(([key, value]) => `${key}: ${value}`).join(', ');
  return `The data of ${name} belongs to {${values}}, and other values rename nothing. Write these in its "environ".`;
}

/** A release that has never served may have created the files. `volumes` are those that exist. */
export function firstRenamingRefusal(
  app: string,
  failed: Processes,
  release: Processes,
  volumes: readonly string[],
): string | null {
  const texts = Object.entries(release.processes).flatMap(([name, { database, volumes: own }]) => {
    const before = failed.processes[name];
    const volume = own.find((each) => volumes.includes(each) && before?.volumes.includes(each));
    const renaming = volume && database && before?.database && renamingRefusal(name, before.database, database);
    if (!renaming) return [];
    return [
      `${renaming} This assumes that the failed deployment has created the data.`,
      `If the data is older and has the new names, add ${allowOption}. If it is of no value:  stellwerk volumes remove ${app}/${volume}`,
    ];
  });
  return texts.length === 0 ? null : texts.join('\n');
}

/** The entries of `databases` whose image in `release` is from before a `db upgrade` of `old`, or from after one elsewhere. */
export function entriesWithOtherImages(old: Processes, release: Processes): readonly string[] {
  const tagOf = ({ pulled }: ReleaseProcess): string | undefined => pulled?.split('@')[0];
  return Object.entries(release.processes).flatMap(([name, after]) => {
    const before = old.processes[name];
    const [from, to] = [before?.database, after.database];
    if (!(before && from && to && isEntry(from) && isEntry(to) && from.engine === to.engine)) return [];
    return versionStep(from, to) < 0 || (tagOf(before) === tagOf(after) && before.pulled !== after.pulled) ? name : [];
  });
}

/** Null: the release may replace the old one. `filled` are the volumes that exist. */
export function versionRefusal(
  app: string,
  old: Processes,
  release: Processes,
  filled: readonly string[],
): string | null {
  const texts = Object.entries(release.processes).flatMap(([name, after]) => {
    const before = old.processes[name];
    const [from, to] = [factsOf(before), factsOf(after)];
    if (!before?.volumes.some((volume) => filled.includes(volume)) || from === null || to === null) return [];
    const isShared = sharesVolume(before, after);
    const existing = after.volumes.find((volume) => filled.includes(volume));
    const start = existing === undefined ? 'start empty' : 'start on other data';
    const without =
      existing === undefined
        ? 'To start without that data'
        : `"${existing}" exists too, with earlier data or a part of a copy. To start on it`;
    const anyway = `${isShared ? `To start ${titleOf(to)} on these files anyway` : without}, add ${allowOption}.`;
    if (!isEntry(from) && isEntry(to) && !isShared)
      return `${name} has its data in the volume "${before.volumes[0]}", but the entry of databases would ${start}. First run "stellwerk db dump ${app}/${name} FILE", then deploy with ${allowOption}, and run "stellwerk db load ${app}/${name} FILE".`;
    if (!isEntry(from) && isEntry(to) && !needsCopy(before, after)) {
      const { user, database } = engineNamed(to.engine)?.loginVariables ?? {};
      const root = engineNamed(to.engine)?.family === 'mysql' ? 'MYSQL_ROOT_PASSWORD' : undefined;
      const names = [user, database, root].filter(Boolean).join(', ');
      if (names !== '')
        return `The entry of databases would start on the files of ${name}, which may have another user and database. Give it the former values of ${names} in "environ", and deploy with ${allowOption}. The password becomes the secret ${to.password}.`;
    }
    if (isEntry(from) && !isEntry(to) && !isShared)
      return `${name} has its data in the volume "${before.volumes[0]}", but the process would ${start}. Write its keys under databases instead of processes. ${anyway}`;
    if (!needsCopy(before, after)) {
      const renaming = renamingRefusal(name, from, to);
      const console = `stellwerk db console ${app}/${name}`;
      return renaming === null
        ? []
        : `${renaming} Or first create the new ones with "${console}", and add ${allowOption}.`;
    }
    const change = `${name} has data of ${titleOf(from)}, and this release has ${titleOf(to)}.`;
    if (from.engine !== to.engine) return `${change} Give the new database another name. ${anyway}`;
    if (versionStep(from, to) < 0)
      return `${change} Write the version ${from.version} in the project, or return from an upgrade with:  stellwerk db upgrade ${app}/${name} --undo\n${anyway}`;
    return `${change} To take the data along, run in the project folder:  stellwerk db upgrade ${app}/${name}\n${anyway}`;
  });
  return texts.join('\n') || null;
}

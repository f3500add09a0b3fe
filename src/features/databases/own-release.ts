// A database follows its data, and not the code. So it changes in a release of its own, and a rollback keeps it.
import type { Release, ReleaseProcess } from '../../apps/model/release.ts';
import { factsOf, isEntry, serverImageOf } from './engines.ts';
import { databasesOf } from './of-release.ts';
import { withDatabaseOf } from './upgrade.ts';
import { needsCopy } from './versions.ts';

export interface Combined {
  readonly release: Release;
  /** The databases that it has from the other release. */
  readonly names: readonly string[];
}

function limitOf({ storage }: Release, { volumes }: ReleaseProcess): number {
  return Math.min(...volumes.map((name) => storage?.[name]?.limitBytes ?? Number.POSITIVE_INFINITY));
}

/** `base`, with those databases of `source` that open the same files and are chosen. Null: there is none. */
function combined(
  base: Release,
  source: Release,
  isChosen: (own: ReleaseProcess, other: ReleaseProcess, name: string) => boolean,
): Combined | null {
  const names = databasesOf(source).flatMap(({ name, process, facts }) => {
    const own = base.processes[name];
    const isSame =
      own !== undefined &&
      factsOf(own) !== null &&
      isEntry(own.database) === isEntry(facts) &&
      `${own.volumes}` === `${process.volumes}`;
    const canStart = (process.after ?? []).every((each) => Object.hasOwn(base.processes, each));
    return isSame && canStart && !needsCopy(own, process) && isChosen(own, process, name) ? name : [];
  });
  if (names.length === 0) return null;
  return { names, release: names.reduce((release, name) => withDatabaseOf(release, source, name), base) };
}

/**
 * The release to deploy before `next`. `prepare` needs the changed database. And if the new code fails, the database must
 * not return to an image that cannot read what the new one has written.
 */
export function databasesFirst(serving: Release, next: Release): Combined | null {
  const filesOf = (process: ReleaseProcess | undefined) => process?.plainImage ?? process?.image;
  const changed = Object.keys(next.processes).filter(
    (name) => filesOf(next.processes[name]) !== filesOf(serving.processes[name]),
  );
  return combined(
    serving,
    next,
    (own, other, name) =>
      // The first release runs no one-off.
      !other.after?.some((each) => next.processes[each]?.once) &&
      (next.prepare === undefined
        ? changed.length > 1 && serverImageOf(own) !== serverImageOf(other)
        : changed.includes(name) || limitOf(next, other) > limitOf(serving, own)),
  );
}

/** The release to which a rollback goes instead of `target`. A database that is down may need its former image. */
export function withKeptDatabases(
  target: Release,
  serving: Release,
  isReady: (name: string) => boolean,
): Combined | null {
  return combined(
    target,
    serving,
    (own, present, name) =>
      isReady(name) &&
      (serverImageOf(own) !== serverImageOf(present) || limitOf(target, own) < limitOf(serving, present)),
  );
}

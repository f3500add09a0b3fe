// A key belongs to one person. Stored records may still give one key to several, and this decides what such a key may do.
import type { Json } from '../../base/json.ts';
import { type Grant, mayAct, mayReadOutput, maySee } from '../../http/access/rights.ts';
import { fingerprintOf } from '../../ssh/public-key.ts';
import { grantsOf, keysOf } from './person.ts';
import { formerKeyRecords, grantRecords, personRecords, stolenName, stolenRecords } from './records.ts';

/** The shared records of a kind, by the rest of their keys. */
export type RecordsOfKind = (kind: string) => ReadonlyMap<string, Json>;

/** Includes those whose record is unreadable, so that their keys pass to nobody else. */
function namesOfPeople(all: RecordsOfKind): readonly string[] {
  return [...all(personRecords.kind)].flatMap(([name, value]) => (value ? name : [])).sort();
}

/** By key: the people for whom it is stored, in the order of their names. */
export function holdersByKey(all: RecordsOfKind): ReadonlyMap<string, readonly string[]> {
  const grants = grantRecords.all({ all });
  const holders = new Map<string, readonly string[]>();
  for (const name of namesOfPeople(all))
    for (const key of keysOf(grants, name)) holders.set(key, [...(holders.get(key) ?? []), name]);
  return holders;
}

/** Returns whether a key of a person is stolen, or somebody who had it at the same time has been removed. */
export function revocations(all: RecordsOfKind): (name: string, key: string) => boolean {
  const [grants, people, stolen] = [grantRecords.all({ all }), namesOfPeople(all), stolenRecords.all({ all })];
  const timeOf = (name: string): number => grantsOf(grants, name)[0]?.time ?? 0;
  const removals = [...formerKeyRecords.all({ all })].flatMap(([name, lost]) =>
    people.includes(name) ? [] : { lost, time: timeOf(name) },
  );
  return (name, key) => {
    const fingerprint = fingerprintOf(key);
    if (stolen.has(stolenName(fingerprint))) return true;
    return removals.some(({ lost, time }) => lost.includes(fingerprint) && timeOf(name) < time);
  };
}

type Limited = Grant & { readonly expires?: number };

/** Whether `other` may do all that `one` may, for at least as long. */
function isWithin(one: Limited | null, other: Limited | null): boolean {
  if (one === null || other === null) return false;
  if (one.role === 'admin' && other.role !== 'admin') return false;
  if ((one.expires ?? Number.POSITIVE_INFINITY) > (other.expires ?? Number.POSITIVE_INFINITY)) return false;
  // Null stands for all apps that are not named.
  const apps = [null, ...[one.schedulerRoles, one.sees, one.logs].flatMap((list) => (Array.isArray(list) ? list : []))];
  return [mayAct, mayReadOutput, maySee].every((may) => apps.every((app) => !may(one, app) || may(other, app)));
}

/** By key: as whom it acts. That is the holder whose rights all its holders have. Without one, the key is missing. */
export function keyOwners(all: RecordsOfKind): ReadonlyMap<string, string> {
  const [people, isRevoked] = [personRecords.all({ all }), revocations(all)];
  const rightsOf = (name: string): Limited | null => people.get(name) ?? null;
  return new Map(
    [...holdersByKey(all)].flatMap(([key, names]) => {
      const owner = names.find((name) =>
        names.every((other) => other === name || isWithin(rightsOf(name), rightsOf(other))),
      );
      return owner === undefined || names.some((name) => isRevoked(name, key)) ? [] : [[key, owner] as const];
    }),
  );
}

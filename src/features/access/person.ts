// What follows from the shared records of a person.
import { storedKey } from '../../ssh/signing-key.ts';
import { type Grant, readGrant } from '../../sync/trust/grant.ts';
import type { Rights } from './people-api.ts';
import type { Person } from './records.ts';

/** The part of a person that a token carries. */
export function tokenFieldsOf(person: Person): Rights & Pick<Person, 'digest'> {
  const { at: _, emails: __, groups: ___, loginsSince: ____, ...fields } = person;
  return fields;
}

export function grantRecord(name: string, index: number): string {
  return index === 0 ? name : `${name}:${index}`;
}

/** The grants of a person, from the records of this kind. Only those with the time of the first one are valid. */
export function grantsOf(records: ReadonlyMap<string, unknown>, name: string): readonly Grant[] {
  const grants: Grant[] = [];
  for (;;) {
    const grant = readGrant(records.get(grantRecord(name, grants.length)));
    if (grant?.name !== name || grant.time !== (grants[0] ?? grant).time) return grants;
    grants.push(grant);
  }
}

export function keysOf(records: ReadonlyMap<string, unknown>, name: string): readonly string[] {
  return [...new Set(grantsOf(records, name).map(({ holder }) => holder))].filter((key) => storedKey(key) !== null);
}

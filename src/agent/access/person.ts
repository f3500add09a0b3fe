// The shared records of a person.
import { isObject, type Json } from '../../base/json.ts';
import { tokenRoles } from '../../http/access/rights.ts';
import { isValidSchedulerRole } from '../../http/access/token.ts';
import { storedKey } from '../../ssh/signing-key.ts';
import { type Grant, readGrant } from '../../sync/trust/grant.ts';
import { isCount } from '../../sync/trust/statement.ts';
import type { Logins, Rights } from './people-api.ts';

/** `upload-grants/NAME` has the first grant of a person (src/sync/trust/grant.ts), and `upload-grants/NAME:N` the others. */
export const grantsKind = 'upload-grants';
export const stolenKind = 'stolen-keys';
/** `former-keys/NAME` lists the fingerprints of the keys that the person has lost last. */
export const formerKeysKind = 'former-keys';

/** Its value is the name of the person who had the key. */
export function stolenRecord(fingerprint: string): string {
  return `${stolenKind}/${Buffer.from(fingerprint.replace('SHA256:', ''), 'base64').toString('hex')}`;
}

/** The value of a record `people/NAME`. */
export interface Person extends Rights, Logins {
  /** SHA-256 of the token, in hex. */
  readonly digest: string;
  /** When the token was made, in milliseconds since the epoch. */
  readonly at: number;
  /** When it has last lost an address or a group. Earlier sessions from the provider do not count. */
  readonly loginsSince?: number;
}

/** The part of a person that a token carries. */
export function tokenFieldsOf(person: Person): Rights & Pick<Person, 'digest'> {
  const { at: _, emails: __, groups: ___, loginsSince: ____, ...fields } = person;
  return fields;
}

export function isDigest(value: unknown): value is string {
  return typeof value === 'string' && /^[0-9a-f]{64}$/.test(value);
}

function isAppList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string' && isValidSchedulerRole(each));
}

/** Returns the rights in a request or a record, or what is wrong with them. */
export function readRights(fields: Readonly<Record<string, unknown>>): Rights | string {
  const { schedulerRoles = null, logs, sees, expires } = fields;
  const role = tokenRoles.find((each) => each === fields.role);
  if (role === undefined) return 'role is "view", "act" or "admin"';
  if (schedulerRoles !== null && (role !== 'act' || !isAppList(schedulerRoles) || schedulerRoles.length === 0))
    return 'only the role act can be limited, to a list of apps';
  if (logs !== undefined && logs !== 'all' && !isAppList(logs)) return 'logs is "all", or a list of apps';
  if (sees !== undefined && !isAppList(sees)) return 'sees is a list of apps';
  if (expires !== undefined && !isCount(expires, Date.UTC(9999, 0)))
    return 'expires is a time in milliseconds since 1970';
  const isLimited = role === 'view' || schedulerRoles !== null;
  if (!isLimited && (logs !== undefined || sees !== undefined))
    return 'a person who may act on all apps sees them and their logs; limit the role with --role view or --apps';
  if (sees?.length === 0 && schedulerRoles === null && !(Array.isArray(logs) && logs.length > 0))
    return 'the person would see no app';
  return {
    role,
    schedulerRoles,
    ...(logs && { logs }),
    ...(sees && { sees }),
    ...(expires !== undefined && { expires }),
  };
}

/** With it, a person fits into a record. */
const maxLogins = 10;

/** In lower case. Null: no address of ASCII characters. Others could become those of another person in lower case. */
export function readAddress(value: unknown): string | null {
  return typeof value === 'string' && /^(?=.{3,100}$)[\w.+=%'-]+@[A-Za-z0-9.-]+$/.test(value)
    ? value.toLowerCase()
    : null;
}

/** Returns the logins in a request or a record, or what is wrong with them. */
export function readLogins({ emails = [], groups = [] }: Readonly<Record<string, unknown>>): Logins | string {
  const isList = (value: unknown, test: (text: string) => boolean): value is readonly string[] =>
    Array.isArray(value) && value.length <= maxLogins && value.every((each) => typeof each === 'string' && test(each));
  if (!isList(emails, (each) => readAddress(each) !== null))
    return `a person has at most ${maxLogins} email addresses, such as anna@example.com; patterns are not supported`;
  if (!isList(groups, (each) => /^\P{Cc}+$/u.test(each) && Buffer.byteLength(each) <= 100))
    return `a person has at most ${maxLogins} groups, each with a name of 1 to 100 bytes`;
  return {
    ...(emails.length > 0 && { emails: [...new Set(emails.map((each) => each.toLowerCase()))].sort() }),
    ...(groups.length > 0 && { groups: [...new Set(groups)].sort() }),
  };
}

/** Null: the record is missing or malformed. */
export function readPerson(value: Json | undefined): Person | null {
  if (!isObject(value) || !isDigest(value.digest)) return null;
  const [rights, logins] = [readRights(value), readLogins(value)];
  if (typeof rights === 'string') return null;
  const since = typeof value.loginsSince === 'number' && { loginsSince: value.loginsSince };
  return {
    ...rights,
    ...(typeof logins === 'object' && logins),
    ...since,
    digest: value.digest,
    at: Number(value.at) || 0,
  };
}

export function grantRecord(name: string, index: number): string {
  return index === 0 ? name : `${name}:${index}`;
}

/** The grants of a person, from the records of this kind. Only those with the time of the first one are valid. */
export function grantsOf(records: ReadonlyMap<string, Json>, name: string): readonly Grant[] {
  const grants: Grant[] = [];
  for (;;) {
    const grant = readGrant(records.get(grantRecord(name, grants.length)));
    if (grant?.name !== name || grant.time !== (grants[0] ?? grant).time) return grants;
    grants.push(grant);
  }
}

export function keysOf(records: ReadonlyMap<string, Json>, name: string): readonly string[] {
  return [...new Set(grantsOf(records, name).map(({ holder }) => holder))].filter((key) => storedKey(key) !== null);
}

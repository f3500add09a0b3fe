// The shared records of a person.
import * as v from 'valibot';
import { validItems } from '../../base/lenient.ts';
import { type Parsed, text, whole } from '../../base/schema.ts';
import { recordKind } from '../../formats/record-kind.ts';
import { tokenRoles } from '../../http/access/rights.ts';
import { schedulerRolePattern } from '../../http/access/token.ts';
import type { Logins, Rights } from './people-api.ts';

const apps = v.array(text(schedulerRolePattern, 'the name of an app'), 'expected a list of apps');

/** `rightsProblem` checks how these fields fit together. */
export const rightsSchema = v.object({
  role: v.picklist(tokenRoles, 'expected "view", "act" or "admin"'),
  schedulerRoles: v.nullish(apps, null),
  logs: v.exactOptional(v.union([v.literal('all'), apps], 'expected "all", or a list of apps')),
  sees: v.exactOptional(apps),
  expires: v.exactOptional(v.pipe(whole(0, Date.UTC(9999, 0)), v.description('Milliseconds since 1970'))),
});

export function rightsProblem({ role, schedulerRoles, logs, sees }: Rights): string | null {
  if (schedulerRoles !== null && (role !== 'act' || schedulerRoles.length === 0))
    return 'only the role act can be limited, to a list of apps';
  const isLimited = role === 'view' || schedulerRoles !== null;
  if (!isLimited && (logs !== undefined || sees !== undefined))
    return 'a person who may act on all apps sees them and their logs; limit the role with --role view or --apps';
  if (sees?.length === 0 && schedulerRoles === null && !(Array.isArray(logs) && logs.length > 0))
    return 'the person would see no app';
  return null;
}

/** With it, a person fits into a record. */
const maxLogins = 10;
const emailsRule = `a person has at most ${maxLogins} email addresses, such as anna@example.com; patterns are not supported`;
const groupsRule = `a person has at most ${maxLogins} groups, each with a name of 1 to 100 bytes`;

/** Only ASCII characters, because others could become those of another person in lower case. */
export const addressSchema = v.pipe(
  v.string(emailsRule),
  v.maxLength(100, emailsRule),
  v.regex(/^[\w.+=%'-]+@[A-Za-z0-9.-]+$/, emailsRule),
  v.toLowerCase(),
);
const group = v.pipe(
  v.string(groupsRule),
  v.check((name) => /^\P{Cc}+$/u.test(name) && Buffer.byteLength(name) <= 100, groupsRule),
);
export const emailsSchema = v.pipe(v.array(addressSchema, emailsRule), v.maxLength(maxLogins, emailsRule));
export const groupsSchema = v.pipe(v.array(group, groupsRule), v.maxLength(maxLogins, groupsRule));

/** Sessions from the provider are signed for these lists, so equal logins must have one form. */
export function sortedLogins({ emails = [], groups = [] }: Logins): Logins {
  return {
    ...(emails.length > 0 && { emails: [...new Set(emails)].sort() }),
    ...(groups.length > 0 && { groups: [...new Set(groups)].sort() }),
  };
}

export const digestSchema = text(/^[0-9a-f]{64}$/, 'the SHA-256 of the token in hex');

/** Wrong rights give no access. A fault in another field must not lock the person out. */
const person = v.pipe(
  v.object({
    ...rightsSchema.entries,
    digest: digestSchema,
    /** When the token was made, in milliseconds since the epoch. */
    at: v.fallback(v.number(), 0),
    emails: v.fallback(emailsSchema, []),
    groups: v.fallback(groupsSchema, []),
    /** When it has last lost an address or a group. Earlier sessions from the provider do not count. */
    loginsSince: v.fallback(v.optional(v.number()), undefined),
  }),
  v.check((rights) => rightsProblem(rights) === null),
  v.transform(({ emails, groups, ...others }) => ({ ...others, ...sortedLogins({ emails, groups }) })),
);

export type Person = Parsed<typeof person>;

export const personRecords = recordKind('people', person);

export const signedSchema = v.object({ text: v.string(), signature: v.string() });

/** `NAME` has the first grant of a person (src/sync/trust/grant.ts), and `NAME:N` the others. */
export const grantRecords = recordKind('upload-grants', signedSchema);

/** By `stolenName`: the person who had the key. Any value counts, because the key would otherwise be valid again. */
export const stolenRecords = recordKind('stolen-keys', v.fallback(v.string(), 'somebody'));

export function stolenName(fingerprint: string): string {
  return Buffer.from(fingerprint.replace('SHA256:', ''), 'base64').toString('hex');
}

/** By person: the fingerprints of the keys that it has lost last. */
export const formerKeyRecords = recordKind('former-keys', validItems(v.string()));

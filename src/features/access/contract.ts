import * as v from 'valibot';
import { isValidName, namePattern } from '../../http/access/token.ts';
import { described, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import type { ChangeAnswer, PeopleView, SignedView } from './people-api.ts';
import { digestSchema, emailsSchema, groupsSchema, rightsSchema, signedSchema } from './records.ts';

const nameRule = 'a name has letters, digits, _ . @ - and at most 64 of them, and is none of the reserved names';

const anyChange = {
  name: v.pipe(v.string(nameRule), v.regex(namePattern, nameRule), v.check(isValidName, nameRule)),
  allowLockout: v.optional(described(v.boolean(), 'The only administrator may end her own access')),
  endSharedKeys: v.optional(
    described(v.boolean(), 'A key that the person loses may also be taken from the others who have it'),
  ),
  stolen: v.optional(
    described(v.boolean(), 'The change follows a theft, so the cluster accepts it also during an upgrade'),
  ),
  uploadGrant: v.optional(
    described(signedSchema, 'For shares that do not trust deploy.key: the grant for the first key'),
  ),
  uploadGrants: v.optional(described(v.array(signedSchema), 'The grants for the other keys')),
};

const personChange = v.variant('remove', [
  v.object({
    ...anyChange,
    remove: v.optional(v.literal(false)),
    ...rightsSchema.entries,
    digest: v.optional(
      described(digestSchema, 'SHA-256 of a new token, in hex. Without it, the person keeps the token'),
    ),
    keys: v.optional(
      described(
        v.array(v.string()),
        'In the stored form, or as lines of .pub files. Default: the keys of the grants, or else those that the person has',
      ),
    ),
    emails: v.optional(
      described(emailsSchema, 'Accounts of the provider that log in as the person. Default: as they are'),
    ),
    groups: v.optional(
      described(groupsSchema, 'Groups of the provider whose members get these rights. Default: as they are'),
    ),
  }),
  v.object({ ...anyChange, remove: v.literal(true) }),
]);

interface Conversion {
  /** The records whose sealed value no key opens. They stay as they are. */
  readonly unreadable: readonly string[];
  /** The apps that run with values for a former key. */
  readonly apps: readonly string[];
}

export const accessContract = {
  'GET /v1/people': {
    access: 'admin',
    summary: 'The people who may use the cluster, with their roles and keys',
    answer: typed<PeopleView>(),
  },
  'POST /v1/people': {
    access: 'admin',
    summary: 'Adds, changes or removes a person',
    body: personChange,
    answer: typed<ChangeAnswer>(),
  },
  'POST /v1/people/:name/signed': {
    access: 'admin',
    summary: 'The releases and images that only the given keys have signed',
    body: v.object({
      keys: v.optional(described(v.array(v.string()), 'Fingerprints. Default: the keys that the person has lost last')),
      since: v.optional(described(v.number(), 'Milliseconds since 1970')),
      remove: v.optional(described(v.boolean(), 'Deletes these images, and marks the keys as stolen')),
    }),
    answer: typed<SignedView>(),
  },
  'POST /v1/keys/convert': {
    access: 'admin',
    summary: 'Seals and signs the shared records with the first key of secrets.key and deploy.key',
    answer: typed<Conversion>(),
  },
} as const satisfies Contract;

type Own = typeof accessContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}

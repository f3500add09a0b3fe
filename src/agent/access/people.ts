import { isObject, type Json } from '../../base/json.ts';
import { isValidName, isValidSchedulerRole, type TokenRole, tokenRoles } from '../../http/access/token.ts';
import { failable, type HttpReply, json, problem, type Route } from '../../http/route.ts';
import { readGrant } from '../../sync/trust/grant.ts';
import type { RecordStore } from '../records/store.ts';

export const peoplePath = '/v1/people';
/** The records `upload-grants/NAME` hold the signed rights of people's ssh keys (src/sync/trust/grant.ts). */
export const grantsKind = 'upload-grants';

/** The value of a record `people/NAME`. */
export interface Person {
  readonly role: TokenRole;
  /** For `act`: the roles of the scheduler on which this person may act; null: all. */
  readonly schedulerRoles: readonly string[] | null;
  /** SHA-256 of the token, in hex. */
  readonly digest: string;
  /** When the token was made, in milliseconds since the epoch. */
  readonly at: number;
}

export interface PeopleOptions {
  readonly records: Pick<RecordStore, 'get' | 'all' | 'set'>;
  /** Without a cluster key, no host trusts the list. */
  readonly hasKey: boolean;
  readonly nowMs: () => number;
}

/** The people who may use the cluster. All hosts hold the list. */
export function peopleRoutes({ records, hasKey, nowMs }: PeopleOptions): readonly Route[] {
  const list = (): readonly {
    readonly name: string;
    readonly role: Json;
    readonly schedulerRoles: Json;
    readonly at: Json;
  }[] =>
    [...records.all('people')].flatMap(([name, value]) =>
      isObject(value)
        ? [{ name, role: value.role ?? null, schedulerRoles: value.schedulerRoles ?? null, at: value.at ?? null }]
        : [],
    );

  const change = async (body: unknown): Promise<HttpReply> => {
    if (!hasKey) return problem(409, 'this host has no cluster key yet. Make a cluster first: stellwerk setup');
    if (!isObject(body)) return problem(400, expected);
    const { name, remove, role, schedulerRoles = null, digest, uploadGrant } = body;
    if (typeof name !== 'string' || !isValidName(name)) {
      return problem(
        400,
        'a name has letters, digits, _ . @ - and at most 64 of them, and is none of the reserved names',
      );
    }
    const key = `people/${name}`;
    const grant = readGrant(uploadGrant);
    if (uploadGrant !== undefined && (grant?.name !== name || (remove === true && grant.paths.length > 0))) {
      return problem(400, `uploadGrant is not a signed grant for this change to ${name}`);
    }
    const store = async (person: Json, keepsRights: boolean): Promise<HttpReply> => {
      const record = `${grantsKind}/${name}`;
      // An upload right must not outlive the role for which it was signed.
      const ends = grant === null && !keepsRights && (readGrant(records.get(record))?.paths.length ?? 0) > 0;
      const upload = grant !== null || ends ? { [record]: grant && { ...grant.signed } } : {};
      return json({ ...(ends && { endsUploads: true }), untold: await records.set({ ...upload, [key]: person }) });
    };
    if (remove === true) {
      if (records.get(key) === null) return problem(404, `nobody has the name ${name}`);
      return store(null, false);
    }
    const known = tokenRoles.find((each) => each === role);
    if (known === undefined || typeof digest !== 'string' || !/^[0-9a-f]{64}$/.test(digest))
      return problem(400, expected);
    if (schedulerRoles !== null && (known !== 'act' || !isRoleList(schedulerRoles))) {
      return problem(400, 'only the role act can be limited, to a list of names of roles of the scheduler');
    }
    const person: Person = {
      role: known,
      schedulerRoles: schedulerRoles as readonly string[] | null,
      digest,
      at: nowMs(),
    };
    const former = records.get(key);
    const keepsRights =
      isObject(former) && former.role === known && String(former.schedulerRoles) === String(schedulerRoles);
    return store({ ...person }, keepsRights);
  };

  return [
    {
      method: 'GET',
      path: peoplePath,
      access: 'admin',
      summary: 'the people who may use the cluster, with their roles',
      handle: () => json({ people: list() }),
    },
    {
      method: 'POST',
      path: peoplePath,
      access: 'admin',
      summary: '{"name", "role": "view|act|admin", "schedulerRoles": [] or null, "digest"} or {"name", "remove": true}',
      handle: failable(({ body }) => change(body)),
    },
  ];
}

const expected =
  'the body is {"name": …, "role": "view", "act" or "admin", "digest": SHA-256 of the token in hex}, or {"name": …, "remove": true}';

function isRoleList(value: Json): boolean {
  return (
    Array.isArray(value) &&
    value.length > 0 &&
    value.every((each: Json) => typeof each === 'string' && isValidSchedulerRole(each))
  );
}

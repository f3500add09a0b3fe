// Turns a request to add, change or remove a person into changes of the shared records.
import { isDeepStrictEqual } from 'node:util';
import type { RecordStore } from '../../../agent/records/store.ts';
import type { Changes } from '../../../formats/record-kind.ts';
import type { RequestTo } from '../../../http/implement.ts';
import { RequestFailure } from '../../../http/route.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import type { Signed } from '../../../ssh/signature.ts';
import { parseSigningKey, storedKey } from '../../../ssh/signing-key.ts';
import { type Grant, grantText, readGrant } from '../../../sync/trust/grant.ts';
import type { accessContract } from '../contract.ts';
import { holdersByKey, revocations } from '../key-owners.ts';
import { type Lockout, lossOf } from '../lockout.ts';
import { type ChangeAnswer, maxKeys, type Rights, sharedKeyText, uploadPaths } from '../people-api.ts';
import { grantRecord, grantsOf, keysOf } from '../person.ts';
import { memberRecords } from '../provider/records.ts';
import {
  formerKeyRecords,
  grantRecords,
  type Person,
  personRecords,
  rightsProblem,
  sortedLogins,
  stolenName,
  stolenRecords,
} from '../records.ts';

export interface Circumstances {
  readonly records: Pick<RecordStore, 'get' | 'all'>;
  readonly cluster: string;
  /** With deploy.key. */
  readonly sign: ((text: string) => Signed) | null;
  readonly nowMs: number;
}

type Change = RequestTo<typeof accessContract, 'POST /v1/people'>['body'];
type Wish = Exclude<Change, { readonly remove: true }>;

interface Outcome {
  readonly changes: Changes;
  readonly answer: Omit<ChangeAnswer, 'untold'>;
  readonly loss: Lockout | null;
}

/** Throws a RequestFailure. */
export function changePerson(body: Change, given: Circumstances): Outcome {
  const { name, lost, ...outcome } = changeOne(body, given);
  const { records } = given;
  const holders = holdersByKey((kind) => records.all(kind));
  const others = [...new Set(lost.flatMap((key) => holders.get(key) ?? []))].filter((each) => each !== name);
  if (others.length > 0 && body.endSharedKeys !== true)
    throw new RequestFailure(409, `${sharedKeyText(name, others)} To confirm that, send "endSharedKeys": true`);
  // Otherwise the key would continue to log in, under another name.
  const ofOthers = others.map((other) => {
    const keys = keysOf(grantRecords.all(records), other).filter((key) => !lost.includes(key));
    const person = personRecords.get(records, other);
    if (person === null)
      throw new RequestFailure(
        400,
        `${other} shares a key with ${name}, but has an unreadable record; remove ${other} first`,
      );
    return changeOne({ ...person, digest: undefined, name: other, keys }, given);
  });
  return { ...outcome, changes: Object.assign({}, ...ofOthers.map(({ changes }) => changes), outcome.changes) };
}

/** `lost` are the keys that the person no longer has. */
function changeOne(
  body: Change,
  given: Circumstances,
): Outcome & { readonly name: string; readonly lost: readonly string[] } {
  const { name } = body;
  const { records, cluster, sign, nowMs } = given;
  const wish = body.remove === true ? null : body;
  // An unreadable record can be removed too.
  if (wish === null && records.get(personRecords.key(name)) === null) {
    const advice = `${name} is the member of a group. Remove the account from it at the provider, then run: stellwerk users logout ${name}`;
    throw new RequestFailure(404, memberRecords.get(records, name) === null ? `nobody has the name ${name}` : advice);
  }
  const former = personRecords.get(records, name);
  const person = wish && personIn(wish, former, nowMs);
  const stored = grantRecords.all(records);
  const [before, hadKeys] = [grantsOf(stored, name), former === null ? [] : keysOf(stored, name)];
  const ofClient = grantsIn(body, name, before);
  const keys = wish === null ? [] : keysIn(wish, ofClient, hadKeys, given);
  if (person !== null) requireOwnLogins(name, person, former, given);

  const paths = person === null ? [] : uploadPaths(person);
  const isUnchanged = ofClient.length === 0 && isDeepStrictEqual(keys, hadKeys) && hasRights(before, paths, person);
  // The grants of a master key stay while they are true.
  const others = isUnchanged ? before : ofClient;
  const time = others[0]?.time ?? Math.max(nowMs, (before[0]?.time ?? 0) + 1);
  // A grant without a holder revokes the earlier ones.
  const holders = keys.length > 0 || before.length === 0 ? keys : [''];
  const own = holders.flatMap((holder) => {
    const text = grantText({ cluster, name, holder, paths: holder ? paths : [], time, expires: person?.expires });
    const grant = sign ? readGrant(sign(text)) : undefined;
    if (grant === null) throw new RequestFailure(400, `these paths cannot be granted: ${paths.join(', ')}`);
    return grant ?? [];
  });
  const grants = [...own, ...others.filter(({ key }) => key !== own[0]?.key)].map(({ signed }) => signed);
  const kept = grants.length === 0 ? [] : keys;
  if (wish?.keys !== undefined && kept.length < keys.length)
    throw new RequestFailure(409, 'the shares of this host do not trust its deploy.key; name a master key with -i');

  const count = Math.max(grants.length, before.length);
  const ofGrants = Array.from({ length: count }, (_, at) =>
    grantRecords.change(grantRecord(name, at), grants[at] ?? null),
  );
  return {
    name,
    lost: hadKeys.filter((key) => !kept.includes(key)),
    changes: {
      ...Object.assign({}, ...ofGrants),
      ...formerKeys(records, name, hadKeys, kept),
      ...personRecords.change(name, person),
    },
    loss: lossOf(former ? { ...former, keys: hadKeys } : undefined, person && { ...person, keys: kept }),
    answer: {
      ...(hadKeys.length > 0 && kept.length === 0 && wish?.keys === undefined && { endsUploads: true }),
      ...(sign !== null && { isSigned: true }),
    },
  };
}

function hasRights([grant]: readonly Grant[], paths: readonly string[], rights: Rights | null): boolean {
  return isDeepStrictEqual(grant?.paths, paths) && grant?.expires === rights?.expires;
}

function personIn(wish: Wish, former: Person | null, nowMs: number): Person {
  const {
    role,
    schedulerRoles,
    logs,
    sees,
    expires,
    emails = former?.emails ?? [],
    groups = former?.groups ?? [],
  } = wish;
  const token = wish.digest === undefined ? former : { digest: wish.digest, at: nowMs };
  if (token === null) throw new RequestFailure(400, 'digest: a new person needs the SHA-256 of a token in hex');
  const rights = {
    role,
    schedulerRoles,
    ...(logs && { logs }),
    ...(sees && { sees }),
    ...(expires !== undefined && { expires }),
  };
  const problem = rightsProblem(rights);
  if (problem !== null) throw new RequestFailure(400, problem);
  const logins = sortedLogins({ emails, groups });
  const hasLost = (['emails', 'groups'] as const).some((key) =>
    former?.[key]?.some((each) => !logins[key]?.includes(each)),
  );
  const loginsSince = hasLost ? nowMs : former?.loginsSince;
  return {
    ...rights,
    ...logins,
    digest: token.digest,
    at: token.at,
    ...(loginsSince !== undefined && { loginsSince }),
  };
}

/** An address or a group leads to one person. */
function requireOwnLogins(name: string, person: Person, former: Person | null, { records }: Circumstances): void {
  const loginsOf = (each: Person | null): readonly string[] => [
    ...(each?.emails ?? []).map((email) => `the address ${email}`),
    ...(each?.groups ?? []).map((group) => `the group ${group}`),
  ];
  const added = loginsOf(person).filter((each) => !loginsOf(former).includes(each));
  if (added.length === 0) return;
  for (const [other, its] of personRecords.all(records)) {
    const taken = other === name ? undefined : loginsOf(its).find((each) => added.includes(each));
    if (taken !== undefined)
      throw new RequestFailure(409, `${taken} already belongs to ${other}; see: stellwerk users`);
  }
}

function grantsIn(body: Change, name: string, before: readonly Grant[]): readonly Grant[] {
  const all = body.uploadGrant === undefined ? [] : [body.uploadGrant, ...(body.uploadGrants ?? [])].map(readGrant);
  return all.map((grant) => {
    if (grant?.name !== name || grant.time !== all[0]?.time || (body.remove === true && grant.paths.length > 0))
      throw new RequestFailure(400, `uploadGrant is not a signed grant for this change to ${name}`);
    // The placers would ignore it.
    if (grant.time < (before[0]?.time ?? 0))
      throw new RequestFailure(409, `the last change of ${name} has a later time; check the clock of your computer`);
    return grant;
  });
}

/** The web UI sends the line of a .pub file. */
function storedForm(key: string): string {
  if (!/\s/.test(key)) return key;
  const parsed = parseSigningKey(key);
  if ('problem' in parsed) throw new RequestFailure(400, `the SSH key: ${parsed.problem}`);
  return parsed.text;
}

function keysIn(
  { name, keys: wished }: Wish,
  ofClient: readonly Grant[],
  had: readonly string[],
  { records }: Circumstances,
): readonly string[] {
  const signed = ofClient.flatMap(({ holder }) => holder || []);
  const keys = wished?.map(storedForm) ?? (ofClient.length === 0 ? had : signed);
  if (keys.some((key) => storedKey(key) === null))
    throw new RequestFailure(400, 'keys is a list of public SSH keys, such as the line of ~/.ssh/id_ed25519.pub');
  if (keys.length > maxKeys) throw new RequestFailure(400, `a person has at most ${maxKeys} keys`);
  if (signed.some((key) => !keys.includes(key))) throw new RequestFailure(400, 'a grant is for a key that keys lacks');
  const all = (kind: string) => records.all(kind);
  const [holders, isRevoked] = [holdersByKey(all), revocations(all)];
  for (const key of keys.filter((each) => !had.includes(each))) {
    const [owner] = holders.get(key) ?? [];
    if (owner !== undefined)
      throw new RequestFailure(
        409,
        `the key ${fingerprintOf(key)} belongs to ${owner}. Give each person a different key; ssh-keygen creates one`,
      );
    const victim = stolenRecords.get(records, stolenName(fingerprintOf(key)));
    if (victim !== null)
      throw new RequestFailure(409, `the key ${fingerprintOf(key)} was stolen from ${victim}; create a new one`);
  }
  // A new grant would make a revoked key valid again.
  return [...new Set(keys)].filter((key) => !had.includes(key) || !isRevoked(name, key));
}

export function formerKeysOf(records: Pick<RecordStore, 'get'>, name: string): readonly string[] {
  return formerKeyRecords.get(records, name) ?? [];
}

function formerKeys(
  records: Pick<RecordStore, 'get'>,
  name: string,
  had: readonly string[],
  kept: readonly string[],
): Changes {
  const lost = had.filter((key) => !kept.includes(key)).map(fingerprintOf);
  const before = formerKeysOf(records, name);
  const now = lost.length > 0 ? lost : before.filter((key) => !kept.map(fingerprintOf).includes(key));
  return isDeepStrictEqual(now, before) ? {} : formerKeyRecords.change(name, now);
}

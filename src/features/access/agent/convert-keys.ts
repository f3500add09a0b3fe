// Brings the shared records to the first key of secrets.key and of deploy.key.

import { existsSync } from 'node:fs';
import type { RecordStore } from '../../../agent/records/store.ts';
import { type AppsState, appsOf } from '../../../apps/model/state.ts';
import { keyFileOf } from '../../../apps/setup/keys.ts';
import { isObject, type Json } from '../../../base/json.ts';
import type { Answer } from '../../../http/endpoint.ts';
import { route } from '../../../http/implement.ts';
import { json, RequestFailure, type Route } from '../../../http/route.ts';
import { decrypt, keyHashOf, parseWire, saltOf, sealSecret } from '../../../lithos/secrets/secret.ts';
import { type PrivateKey, readPrivateKeys } from '../../../ssh/private-key.ts';
import { keyText, publicKeyLine } from '../../../ssh/public-key.ts';
import { isAuthentic, signText } from '../../../ssh/signature.ts';
import { readGrant } from '../../../sync/trust/grant.ts';
import { accessContract as contract } from '../contract.ts';
import { keysOf } from '../person.ts';
import { grantRecords, personRecords } from '../records.ts';

export type Conversion = Answer<'POST /v1/keys/convert'>;

export interface ConvertOptions {
  readonly configDir: string;
  readonly records: Pick<RecordStore, 'rewrite' | 'all'>;
  readonly state: () => AppsState | null;
  /** Makes the placer use the present key files. */
  readonly reloadSync: () => void;
}

export function convertRoute({ configDir, records, state, reloadSync }: ConvertOptions): Route {
  async function convert(): Promise<Conversion> {
    const secrets = keysIn(keyFileOf(configDir, 'secrets'));
    const deploy = keysIn(keyFileOf(configDir, 'deploy'));
    const unreadable: string[] = [];
    await records.rewrite((key, value) => {
      if (key.startsWith(`${grantRecords.kind}/`))
        return isAccountedFor(value, records) ? signedAgain(value, deploy) : value;
      if (secrets.length === 0 || !isObject(value) || typeof value.sealed !== 'string') return value;
      const sealed = sealedAgain(value.sealed, secrets);
      if (sealed === null) unreadable.push(key);
      return { ...value, sealed: sealed ?? value.sealed };
    });
    reloadSync();
    const former = secrets.slice(1).map(({ publicKey }) => `"v2:${keyHashOf(publicKey)}:`);
    const apps = appsOf(state()).filter(({ specs }) => former.some((start) => JSON.stringify(specs).includes(start)));
    return { unreadable, apps: apps.map(({ name }) => name) };
  }
  return route(contract, 'POST /v1/keys/convert', async () => json(await convert()));
}

/** Empty: this host is not set up for apps. */
function keysIn(file: string): readonly PrivateKey[] {
  if (!existsSync(file)) return [];
  const read = readPrivateKeys(file);
  if ('problem' in read) throw new RequestFailure(409, read.problem);
  return read.keys;
}

/** Null: no key opens the value. */
export function sealedAgain(text: string, [first, ...former]: readonly PrivateKey[]): string | null {
  const wire = parseWire(text);
  if (first === undefined || 'problem' in wire) return null;
  if (wire.keyHash === keyHashOf(first.publicKey)) return text;
  const opened = former.map((key) => decrypt(wire, key)).find((each) => 'secret' in each);
  if (opened === undefined) return null;
  const { namespace, secret } = opened;
  const sealed = sealSecret(publicKeyLine(first.publicKey), namespace, secret, false, saltOf(first, namespace));
  return 'wire' in sealed ? sealed.wire : null;
}

/** Whether `stellwerk users` shows the key of this grant. An intruder may have stored others, which must end with the former key. */
export function isAccountedFor(value: Json, records: Pick<RecordStore, 'all'>): boolean {
  const grant = readGrant(value);
  if (grant === null || grant.holder === '') return true;
  return (
    personRecords.all(records).has(grant.name) && keysOf(grantRecords.all(records), grant.name).includes(grant.holder)
  );
}

/** Leaves the grants of master keys alone, and those that only claim a former key. */
export function signedAgain(value: Json, [first, ...former]: readonly PrivateKey[]): Json {
  const grant = readGrant(value);
  if (first === undefined || !former.some(({ publicKey }) => keyText(publicKey) === grant?.key)) return value;
  return grant !== null && isAuthentic(grant.signed) ? { ...signText(grant.signed.text, first) } : value;
}

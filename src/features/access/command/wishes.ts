// What the options of `stellwerk users` make of a person.

import { readTextFile } from '../../../base/text-file.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import { parseSigningKey } from '../../../ssh/signing-key.ts';
import type { Logins } from '../people-api.ts';
import type { RightsOptions } from '../wished-rights.ts';

export interface KeyOptions {
  readonly addKey?: string;
  readonly removeKey?: string;
}

/** False: the person loses all. */
export interface LoginOptions {
  readonly email?: readonly string[] | false;
  readonly group?: readonly string[] | false;
}

export function changesLogins({ email, group }: LoginOptions): boolean {
  return (email ?? group) !== undefined;
}

export function wishedLogins({ email, group }: LoginOptions): Logins {
  return { ...(email !== undefined && { emails: email || [] }), ...(group !== undefined && { groups: group || [] }) };
}

export function changesRights({ role, apps, logs, seeOnly, seeAll, expires }: RightsOptions): boolean {
  return [role, apps, logs, seeOnly, seeAll, expires].some((each) => each !== undefined);
}

/** One key on each line, as in authorized_keys without options. */
export function readPublicKeys(file: string): readonly string[] {
  const lines = readTextFile(file).split(/\r\n?|\n/);
  const keys = lines.flatMap((line, index) => {
    if (/^\s*(#|$)/.test(line)) return [];
    const parsed = parseSigningKey(line);
    if ('problem' in parsed) throw new Error(`${file}${index === 0 ? '' : `:${index + 1}`}: ${parsed.problem}`);
    return parsed.text;
  });
  if (keys.length === 0) throw new Error(`${file}: it has no key; expected the .pub file of a key`);
  return keys;
}

/** `named` is a fingerprint or a file. */
export function fingerprintsIn(named: string): readonly string[] {
  return named.startsWith('SHA256:') ? [named] : readPublicKeys(named).map(fingerprintOf);
}

export function wishedKeys(
  had: readonly string[],
  keyFile: string | undefined,
  { addKey, removeKey }: KeyOptions,
): readonly string[] {
  const removed = removeKey === undefined ? [] : fingerprintsIn(removeKey);
  const kept = keyFile === undefined ? had.filter((key) => !removed.includes(fingerprintOf(key))) : [];
  return [
    ...new Set([...kept, ...[keyFile, addKey].flatMap((file) => (file === undefined ? [] : readPublicKeys(file)))]),
  ];
}

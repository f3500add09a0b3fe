// The secret part of a stored receiver.
import { isObject, parseJson } from '../../../base/json.ts';
import { openSecret, sealSecret } from '../../../lithos/secrets/secret.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';

export interface Target {
  readonly url: string;
  readonly roots?: string;
}

/** No sandbox of an app accepts it, so a release cannot have the value opened. */
const namespace = 'stellwerk.notify';

export function sealTarget(target: Target, publicKey: string): string {
  const sealed = sealSecret(publicKey, namespace, JSON.stringify(target));
  if ('problem' in sealed) throw new Error(`the URL cannot be sealed: ${sealed.problem}`);
  return sealed.wire;
}

/** `keyFile` has the key that opens the secrets of apps. */
export function openTarget(sealed: string, keyFile: string): Target {
  const read = readPrivateKeys(keyFile);
  const opened = 'problem' in read ? { reasons: [read.problem] } : openSecret([sealed], read.keys, [namespace]);
  if ('reasons' in opened) throw new Error(`${keyFile} does not open its URL: ${opened.reasons.join('; ')}`);
  const value = parseJson(opened.secret);
  const { url, roots } = isObject(value) ? value : {};
  if (typeof url !== 'string') throw new Error('the sealed value has no URL');
  return { url, ...(typeof roots === 'string' && { roots }) };
}

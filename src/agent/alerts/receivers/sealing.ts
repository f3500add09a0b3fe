// The secret part of a stored receiver.

import { openCredentials, sealCredentials } from '../../../apps/model/credentials.ts';
import { isObject, parseJson } from '../../../base/json.ts';

export interface Target {
  readonly url: string;
  readonly roots?: string;
}

export function sealTarget(target: Target, publicKey: string): string {
  return sealCredentials('notify', JSON.stringify(target), publicKey);
}

export function openTarget(sealed: string, keyFile: string): Target {
  const value = parseJson(openCredentials('notify', sealed, keyFile));
  const { url, roots } = isObject(value) ? value : {};
  if (typeof url !== 'string') throw new Error('the sealed value has no URL');
  return { url, ...(typeof roots === 'string' && { roots }) };
}

// Seals the credentials that the cluster itself needs, with the key for the secrets of apps.
import { openSecret, sealSecret } from '../../lithos/secrets/secret.ts';
import { readPrivateKeys } from '../../ssh/private-key.ts';

/** Declared by the feature that owns them. */
export interface CredentialsKind {
  /** No sandbox of an app accepts it, so a release cannot have the values opened. Each kind needs its own. */
  readonly namespace: `stellwerk.${string}`;
  /** For messages. */
  readonly what: string;
}

export function sealCredentials({ namespace }: CredentialsKind, text: string, publicKey: string): string {
  const sealed = sealSecret(publicKey, namespace, text);
  if ('problem' in sealed) throw new Error(`the credentials cannot be sealed: ${sealed.problem}`);
  return sealed.wire;
}

export function openCredentials(
  { namespace, what }: CredentialsKind,
  sealed: string,
  keyFile: string | undefined,
): string {
  if (keyFile === undefined) throw new Error('this host has no key for secrets');
  const read = readPrivateKeys(keyFile);
  const opened = 'problem' in read ? { reasons: [read.problem] } : openSecret([sealed], read.keys, [namespace]);
  if ('reasons' in opened) throw new Error(`${keyFile} does not open ${what}: ${opened.reasons.join('; ')}`);
  return opened.secret;
}

import { createHash, createPrivateKey, createPublicKey, sign, verify } from 'node:crypto';
import { Packed, pack } from './packed.ts';
import type { PrivateKey } from './private-key.ts';
import { keyText, keyType } from './public-key.ts';

/** A text with a signature in the format of `ssh-keygen -Y sign` (PROTOCOL.sshsig of OpenSSH). */
export interface Signed {
  readonly text: string;
  readonly signature: string;
}

/** A signature for this namespace is useless for logins and for other programs. */
export const namespace = 'stellwerk-sync';
const hashName = 'sha512';
const magic = 'SSHSIG';
const start = `${magic}\0\0\0\x01`;

function messageOf(text: string): Buffer {
  return Buffer.concat([Buffer.from(magic), pack(namespace, '', hashName, createHash(hashName).update(text).digest())]);
}

function armoured(key: Uint8Array, value: Uint8Array): string {
  const fields = pack(pack(keyType, key), namespace, '', hashName, pack(keyType, value));
  const lines = Buffer.concat([Buffer.from(start), fields])
    .toString('base64')
    .replace(/.{1,70}/g, '$&\n');
  return `-----BEGIN SSH SIGNATURE-----\n${lines}-----END SSH SIGNATURE-----\n`;
}

export function signText(text: string, { seed, publicKey }: PrivateKey): Signed {
  const key = { kty: 'OKP', crv: 'Ed25519', x: keyText(publicKey), d: keyText(seed) };
  return {
    text,
    signature: armoured(publicKey, sign(null, messageOf(text), createPrivateKey({ key, format: 'jwk' }))),
  };
}

function unpack(signature: string): { readonly key: string; readonly value: Buffer } | null {
  const packed = new Packed(Buffer.from(signature.replace(/-----.*-----/g, ''), 'base64'));
  if (!packed.skip(start)) return null;
  const fields = Array.from({ length: 5 }, () => packed.string());
  const [key, value] = [fields[0]?.subarray(-32), fields[4]?.subarray(-64)];
  if (key?.length !== 32 || value?.length !== 64) return null;
  // Only one encoding is valid, so that nobody can derive further tickets from a signed one.
  return armoured(key, value) === signature ? { key: keyText(key), value } : null;
}

export function isAuthentic({ text, signature }: Signed): boolean {
  const found = unpack(signature);
  if (found === null) return false;
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: found.key }, format: 'jwk' });
  return verify(null, messageOf(text), key, found.value);
}

/** The key that a signature names, without verifying it. Undefined: the signature is malformed. */
export function signingKey(signature: string): string | undefined {
  return unpack(signature)?.key;
}

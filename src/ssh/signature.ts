import { createHash, createPrivateKey, sign } from 'node:crypto';
import { Packed, pack } from './packed.ts';
import type { PrivateKey } from './private-key.ts';
import { keyText, keyType } from './public-key.ts';
import { type SigningKey, signingKeyOf } from './signing-key.ts';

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

function armoured(blob: Uint8Array, algorithm: string, value: Uint8Array): string {
  const fields = pack(blob, namespace, '', hashName, pack(algorithm, value));
  const lines = Buffer.concat([Buffer.from(start), fields])
    .toString('base64')
    .replace(/.{1,70}/g, '$&\n');
  return `-----BEGIN SSH SIGNATURE-----\n${lines}-----END SSH SIGNATURE-----\n`;
}

export function signText(text: string, { seed, publicKey }: PrivateKey): Signed {
  const key = { kty: 'OKP', crv: 'Ed25519', x: keyText(publicKey), d: keyText(seed) };
  return {
    text,
    signature: armoured(
      pack(keyType, publicKey),
      keyType,
      sign(null, messageOf(text), createPrivateKey({ key, format: 'jwk' })),
    ),
  };
}

interface Unpacked {
  readonly key: SigningKey;
  readonly algorithm: string;
  readonly value: Buffer;
}

function unpack(signature: string): Unpacked | null {
  const packed = new Packed(Buffer.from(signature.replace(/-----.*-----/g, ''), 'base64'));
  if (!packed.skip(start)) return null;
  const [blob, , , , inner] = Array.from({ length: 5 }, () => packed.string());
  if (!blob || !inner) return null;
  const fields = new Packed(inner);
  const [key, algorithm, value] = [signingKeyOf(blob), fields.string()?.toString('latin1'), fields.string()];
  if (key === null || algorithm === undefined || value === null) return null;
  // Only one encoding is valid. ECDSA still has two values for each signature, so tickets are compared by key and text.
  return armoured(blob, algorithm, value) === signature ? { key, algorithm, value } : null;
}

export function isAuthentic({ text, signature }: Signed): boolean {
  const found = unpack(signature);
  return found?.key.verifies(messageOf(text), found.algorithm, found.value) ?? false;
}

/** The key that a signature names, without verifying it. Undefined: the signature is malformed. */
export function signingKey(signature: string): string | undefined {
  return unpack(signature)?.key.text;
}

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

/** A signature for this namespace is useless for logins and for other programs. It is the default of `purpose`. */
export const namespace = 'stellwerk-sync';
const hashName = 'sha512';
const magic = 'SSHSIG';
const start = `${magic}\0\0\0\x01`;

function messageOf(text: string, purpose: string): Buffer {
  return Buffer.concat([Buffer.from(magic), pack(purpose, '', hashName, createHash(hashName).update(text).digest())]);
}

function armoured(blob: Uint8Array, algorithm: string, value: Uint8Array, purpose: string): string {
  const fields = pack(blob, purpose, '', hashName, pack(algorithm, value));
  const lines = Buffer.concat([Buffer.from(start), fields])
    .toString('base64')
    .replace(/.{1,70}/g, '$&\n');
  return `-----BEGIN SSH SIGNATURE-----\n${lines}-----END SSH SIGNATURE-----\n`;
}

export function signText(text: string, { seed, publicKey }: PrivateKey, purpose = namespace): Signed {
  const key = { kty: 'OKP', crv: 'Ed25519', x: keyText(publicKey), d: keyText(seed) };
  return {
    text,
    signature: armoured(
      pack(keyType, publicKey),
      keyType,
      sign(null, messageOf(text, purpose), createPrivateKey({ key, format: 'jwk' })),
      purpose,
    ),
  };
}

interface Unpacked {
  readonly key: SigningKey;
  readonly algorithm: string;
  readonly value: Buffer;
}

function unpack(signature: string, purpose: string): Unpacked | null {
  const packed = new Packed(Buffer.from(signature.replace(/-----.*-----/g, ''), 'base64'));
  if (!packed.skip(start)) return null;
  const [blob, , , , inner] = Array.from({ length: 5 }, () => packed.string());
  if (!blob || !inner) return null;
  const fields = new Packed(inner);
  const [key, algorithm, value] = [signingKeyOf(blob), fields.string()?.toString('latin1'), fields.string()];
  if (key === null || algorithm === undefined || value === null) return null;
  // Only one encoding is valid. ECDSA still has two values for each signature, so tickets are compared by key and text.
  return armoured(blob, algorithm, value, purpose) === signature ? { key, algorithm, value } : null;
}

export function isAuthentic({ text, signature }: Signed, purpose = namespace): boolean {
  const found = unpack(signature, purpose);
  return found?.key.verifies(messageOf(text, purpose), found.algorithm, found.value) ?? false;
}

/** The key that a signature names, without verifying it. Undefined: the signature is malformed. */
export function signingKey(signature: string, purpose = namespace): string | undefined {
  return unpack(signature, purpose)?.key.text;
}

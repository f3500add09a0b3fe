import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, sign, verify } from 'node:crypto';
import { Packed, type PrivateKey } from './private-key.ts';

/** A text with a signature in the format of `ssh-keygen -Y sign` (PROTOCOL.sshsig of OpenSSH). */
export interface Signed {
  readonly text: string;
  readonly signature: string;
}

/** A signature for this namespace is useless for logins and for other programs. */
export const namespace = 'stellwerk-sync';
const keyType = 'ssh-ed25519';
const hashName = 'sha512';
const magic = 'SSHSIG';
const start = `${magic}\0\0\0\x01`;

/** Strings with their lengths, as in the formats of OpenSSH. */
export function pack(...fields: readonly (string | Uint8Array)[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field) => {
      const length = Buffer.alloc(4);
      length.writeUInt32BE(field.length);
      return [length, Buffer.from(field)];
    }),
  );
}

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

/** The form in which keys are compared and stored. */
export function keyText(key: Uint8Array): string {
  return Buffer.from(key).toString('base64url');
}

/** A new key pair, and its line for a key file. */
export function generateKey(): PrivateKey & { readonly line: string } {
  const pair = generateKeyPairSync('ed25519', {
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
  });
  // Both encodings end with the raw key (RFC 8410).
  const [publicKey, seed] = [pair.publicKey.subarray(-32), pair.privateKey.subarray(-32)];
  return { publicKey, seed, comment: '', line: `${keyType} ${pack(keyType, publicKey).toString('base64')}\n` };
}

/** As `ssh-keygen -l` prints it. */
export function fingerprintOf(key: string): string {
  const digest = createHash('sha256').update(pack(keyType, Buffer.from(key, 'base64url')));
  return `SHA256:${digest.digest('base64').replace(/=+$/, '')}`;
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

export interface Statement {
  readonly signed: Signed;
  /** The key that the signature names. `isAuthentic` checks whether this is true. */
  readonly key: string;
  readonly cluster: string;
  /** Milliseconds since the epoch, on the signer's clock. */
  readonly time: number;
}

/** Reads a signed JSON object of this format without verifying it. Null: it is malformed. */
export function readStatement(
  value: unknown,
  format: string,
): readonly [Statement, Readonly<Record<string, unknown>>] | null {
  const { text, signature } = (value ?? {}) as Partial<Record<keyof Signed, unknown>>;
  if (typeof text !== 'string' || typeof signature !== 'string' || text.length + signature.length > 4_000) return null;
  const key = unpack(signature)?.key;
  try {
    const fields: Readonly<Record<string, unknown>> = JSON.parse(text);
    const { cluster, time } = fields;
    if (key === undefined || fields.format !== format || typeof cluster !== 'string') return null;
    return isCount(time, Date.UTC(9999, 0)) ? [{ signed: { text, signature }, key, cluster, time }, fields] : null;
  } catch {
    return null;
  }
}

export function isCount(value: unknown, most: number = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= most;
}

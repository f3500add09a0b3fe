import { createHash } from 'node:crypto';
import { Packed, pack } from './packed.ts';

export const keyType = 'ssh-ed25519';
export const keyBytes = 32;

/** `ssh-ed25519 BASE64 COMMENT`, as in a .pub file; 32 bytes. */
export function parsePublicKey(line: string): { readonly publicKey: Uint8Array } | { readonly problem: string } {
  const [type = '', base64 = ''] = line.trim().split(/\s+/);
  if (type !== keyType) return { problem: `${JSON.stringify(type.slice(0, 32))}; expected a line "${keyType} …"` };
  const packed = new Packed(Buffer.from(base64, 'base64'));
  const [inner, key] = [packed.string(), packed.string()];
  if (inner?.toString('latin1') !== keyType || key?.length !== keyBytes) return { problem: 'a damaged public key' };
  return { publicKey: new Uint8Array(key) };
}

export function publicKeyLine(publicKey: Uint8Array): string {
  return `${keyType} ${pack(keyType, publicKey).toString('base64')}`;
}

/** The form in which keys are compared and stored. */
export function keyText(key: Uint8Array): string {
  return Buffer.from(key).toString('base64url');
}

/** The wire format of a stored key. An Ed25519 key is stored as its 32 bytes, and any other key in the wire format. */
export function blobOf(key: string): Buffer {
  const bytes = Buffer.from(key, 'base64url');
  return bytes.length === keyBytes ? pack(keyType, bytes) : bytes;
}

/** As `ssh-keygen -l` prints it. */
export function fingerprintOf(key: string): string {
  const digest = createHash('sha256').update(blobOf(key));
  return `SHA256:${digest.digest('base64').replace(/=+$/, '')}`;
}

// WireGuard's keys are 32 bytes of X25519 in base64.
import { createPrivateKey, createPublicKey, randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';

/** RFC 8410: the bytes of PKCS #8 before the key. */
const privateKeyPrefix = Buffer.from('302e020100300506032b656e04220420', 'hex');
const keyBytes = 32;

/** The tree creates a tunnel only if root has put a key here. */
export function tunnelKeyFile(lithosMaster: string): string {
  return join(dirname(lithosMaster), 'tunnel.key');
}

export function isTunnelKey(text: string): boolean {
  return /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/.test(text);
}

export function newTunnelKey(): string {
  return randomBytes(keyBytes).toString('base64');
}

export function publicKeyOf(privateKey: string): string {
  const key = Buffer.concat([privateKeyPrefix, Buffer.from(privateKey, 'base64')]);
  return createPublicKey(createPrivateKey({ key, format: 'der', type: 'pkcs8' }))
    .export({ format: 'der', type: 'spki' })
    .subarray(-keyBytes)
    .toString('base64');
}

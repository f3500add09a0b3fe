import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { maxDatagramBytes } from './bounds.ts';
import { cipherBytes, createCipher } from './cipher.ts';

/**
 * The envelope of a datagram. It starts with "SWK" | format | cluster (8). The body is read only if it is authentic.
 *
 * Format 2 is encrypted (cipher.ts). Format 1 continues with MAC (16) | body in clear text, for nodes without a key and
 * nodes before version 0.3.0. Its MAC is HMAC-SHA256 over everything else, truncated to half of the hash as RFC 2104
 * allows. Without a key, the MAC uses the public name of the cluster. It then detects damage and packets of other
 * clusters, but does not keep anybody out.
 */
export interface Seal {
  /** Encrypts with the first key. Without a key, it is the same as `sign`. */
  seal(body: Uint8Array): Uint8Array;
  /** Signs with the first key, and leaves the body readable. */
  sign(body: Uint8Array): Uint8Array;
  open(datagram: Uint8Array): Opened;
}

export type Opened =
  | { readonly kind: 'authentic'; readonly body: Uint8Array; readonly isEncrypted: boolean }
  | { readonly kind: 'refused'; readonly reason: SealProblem };

/** `mac`: signed with another key, or damaged. */
export type SealProblem = 'too-short' | 'too-long' | 'not-ours' | 'unknown-format' | 'other-cluster' | 'mac';

const magic = Buffer.from('SWK');
/** Any change that older versions would misread needs a new number. */
const formats = { clear: 1, encrypted: 2 } as const;
const clusterAt = magic.length + 1;
const macAt = clusterAt + 8;
const macBytes = 16;
const bodyAt = macAt + macBytes;

/** What an encrypted datagram has in addition to its body. */
export const sealBytes = macAt + cipherBytes;
/** The largest body of a datagram. */
export const maxBodyBytes = maxDatagramBytes - sealBytes;

export function createSeal(clusterName: string, keys: readonly Uint8Array[]): Seal {
  const cluster = createHash('sha256').update(`stellwerk cluster 1\n${clusterName}`).digest().subarray(0, 8);
  const headOf = (format: number): Buffer => Buffer.concat([magic, Buffer.of(format), cluster]);
  const head = headOf(formats.clear);
  const [key, ...otherKeys] = keys;
  const cipher = key === undefined ? null : createCipher(headOf(formats.encrypted), clusterName, [key, ...otherKeys]);
  // Derives a separate key for packets, so that signatures made for HTTP with the same secret are not valid here.
  const derive = (key: Uint8Array | string): Buffer =>
    createHmac('sha256', key).update(`stellwerk packets 1\n${clusterName}`).digest();
  const derived = keys.length === 0 ? [derive('no key')] : keys.map(derive);
  const [first] = derived as [Buffer, ...Buffer[]];
  const sign = (body: Uint8Array): Uint8Array => Buffer.concat([head, macOf(first, head, body), body]);

  const verify = (datagram: Uint8Array): Uint8Array | null => {
    const mac = datagram.subarray(macAt, bodyAt);
    const body = datagram.subarray(bodyAt);
    // While keys are being changed, some nodes sign with the new key and others with the old one.
    return derived.some((each) => timingSafeEqual(macOf(each, head, body), mac)) ? body : null;
  };

  return {
    seal: cipher?.encrypt ?? sign,
    sign,
    open(datagram) {
      if (datagram.length <= bodyAt) return { kind: 'refused', reason: 'too-short' };
      if (datagram.length > maxDatagramBytes) return { kind: 'refused', reason: 'too-long' };
      if (!magic.equals(datagram.subarray(0, magic.length))) return { kind: 'refused', reason: 'not-ours' };
      const format = datagram[magic.length];
      const isEncrypted = format === formats.encrypted;
      if (!isEncrypted && format !== formats.clear) return { kind: 'refused', reason: 'unknown-format' };
      if (!cluster.equals(datagram.subarray(clusterAt, macAt))) return { kind: 'refused', reason: 'other-cluster' };
      if (isEncrypted && datagram.length <= sealBytes) return { kind: 'refused', reason: 'too-short' };
      const body = isEncrypted ? (cipher?.decrypt(datagram) ?? null) : verify(datagram);
      return body === null ? { kind: 'refused', reason: 'mac' } : { kind: 'authentic', body, isEncrypted };
    },
  };
}

function macOf(key: Buffer, head: Uint8Array, body: Uint8Array): Buffer {
  return createHmac('sha256', key).update(head).update(body).digest().subarray(0, macBytes);
}

import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { maxDatagramBytes } from './bounds.ts';
import { cipherBytes, createCipher } from './cipher.ts';

/**
 * The envelope of a datagram. It starts with "SWK" | format | cluster (8). The body is read only if it is authentic.
 *
 * Nodes with a key use only format 2, which is encrypted (cipher.ts). Nodes without one use format 1, which continues with
 * MAC (16) | body in clear text. Its MAC is HMAC-SHA256 over everything else, truncated to half of the hash as RFC 2104
 * allows. It uses the public name of the cluster, so it detects damage, but does not keep anybody out.
 */
export interface Seal {
  /** Encrypts with the first key, if there is one. */
  seal(body: Uint8Array): Uint8Array;
  open(datagram: Uint8Array): Opened;
}

export type Opened =
  | { readonly kind: 'authentic'; readonly body: Uint8Array }
  | { readonly kind: 'refused'; readonly reason: SealProblem };

/** `mac`: signed with another key, or damaged. */
export type SealProblem = 'too-short' | 'too-long' | 'not-ours' | 'unknown-format' | 'other-cluster' | 'mac';

const magic = Buffer.from('SWK');
/** Any change that the preceding release would misread needs a new number. */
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
  const publicKey = createHmac('sha256', 'no key').update(`stellwerk packets 1\n${clusterName}`).digest();
  const sign = (body: Uint8Array): Uint8Array => Buffer.concat([head, macOf(publicKey, head, body), body]);

  const verify = (datagram: Uint8Array): Uint8Array | null => {
    const body = datagram.subarray(bodyAt);
    return timingSafeEqual(macOf(publicKey, head, body), datagram.subarray(macAt, bodyAt)) ? body : null;
  };

  return {
    seal: cipher?.encrypt ?? sign,
    open(datagram) {
      if (datagram.length <= bodyAt) return { kind: 'refused', reason: 'too-short' };
      if (datagram.length > maxDatagramBytes) return { kind: 'refused', reason: 'too-long' };
      if (!magic.equals(datagram.subarray(0, magic.length))) return { kind: 'refused', reason: 'not-ours' };
      const format = datagram[magic.length];
      const isEncrypted = format === formats.encrypted;
      if (!isEncrypted && format !== formats.clear) return { kind: 'refused', reason: 'unknown-format' };
      if (!cluster.equals(datagram.subarray(clusterAt, macAt))) return { kind: 'refused', reason: 'other-cluster' };
      if (isEncrypted && datagram.length <= sealBytes) return { kind: 'refused', reason: 'too-short' };
      if (isEncrypted !== (cipher !== null)) return { kind: 'refused', reason: 'mac' };
      const body = cipher === null ? verify(datagram) : cipher.decrypt(datagram);
      return body === null ? { kind: 'refused', reason: 'mac' } : { kind: 'authentic', body };
    },
  };
}

function macOf(key: Buffer, head: Uint8Array, body: Uint8Array): Buffer {
  return createHmac('sha256', key).update(head).update(body).digest().subarray(0, macBytes);
}

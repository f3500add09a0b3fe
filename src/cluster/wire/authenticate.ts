import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { mostDatagramBytes } from './bounds.ts';

/**
 * The envelope of a datagram: "SWK" | format | cluster (8) | MAC (16) | body. The body is read only if the MAC is
 * correct. The MAC is HMAC-SHA256 over everything else, truncated to 16 bytes. RFC 2104 allows half of the hash, and
 * 128 bits cannot be guessed over a network. The shorter MAC leaves more room for news. Without a key, the MAC uses the
 * public name of the cluster. It then detects damage and packets of other clusters, but does not keep anybody out.
 */
export interface Seal {
  /** Signs with the first key. */
  seal(body: Uint8Array): Uint8Array;
  open(datagram: Uint8Array): Opened;
}

export type Opened =
  | { readonly kind: 'authentic'; readonly body: Uint8Array }
  | { readonly kind: 'refused'; readonly reason: SealProblem };

/** `mac`: signed with another key, or damaged. */
export type SealProblem = 'too-short' | 'too-long' | 'not-ours' | 'unknown-format' | 'other-cluster' | 'mac';

const magic = Buffer.from('SWK');
/** Must be increased with any change that older versions would misread. */
export const packetFormat = 1;
const clusterAt = magic.length + 1;
const macAt = clusterAt + 8;
const macBytes = 16;
const bodyAt = macAt + macBytes;

/** The largest body of a datagram. */
export const mostBodyBytes = mostDatagramBytes - bodyAt;

export function createSeal(clusterName: string, keys: readonly Uint8Array[]): Seal {
  const cluster = createHash('sha256').update(`stellwerk cluster 1\n${clusterName}`).digest().subarray(0, 8);
  const head = Buffer.concat([magic, Buffer.of(packetFormat), cluster]);
  // Derives a separate key for packets, so that signatures made for HTTP with the same secret are not valid here.
  const derive = (key: Uint8Array | string): Buffer =>
    createHmac('sha256', key).update(`stellwerk packets 1\n${clusterName}`).digest();
  const derived = keys.length === 0 ? [derive('no key')] : keys.map(derive);
  const [first] = derived as [Buffer, ...Buffer[]];

  return {
    seal(body) {
      return Buffer.concat([head, macOf(first, head, body), body]);
    },
    open(datagram) {
      if (datagram.length <= bodyAt) return { kind: 'refused', reason: 'too-short' };
      if (datagram.length > mostDatagramBytes) return { kind: 'refused', reason: 'too-long' };
      if (!magic.equals(datagram.subarray(0, magic.length))) return { kind: 'refused', reason: 'not-ours' };
      if (datagram[magic.length] !== packetFormat) return { kind: 'refused', reason: 'unknown-format' };
      if (!cluster.equals(datagram.subarray(clusterAt, macAt))) return { kind: 'refused', reason: 'other-cluster' };
      const mac = datagram.subarray(macAt, bodyAt);
      const body = datagram.subarray(bodyAt);
      // While keys are being changed, some nodes sign with the new key and others with the old one.
      const known = derived.some((key) => timingSafeEqual(macOf(key, head, body), mac));
      return known ? { kind: 'authentic', body } : { kind: 'refused', reason: 'mac' };
    },
  };
}

function macOf(key: Buffer, head: Uint8Array, body: Uint8Array): Buffer {
  return createHmac('sha256', key).update(head).update(body).digest().subarray(0, macBytes);
}

import { splitAddr } from '../../base/address.ts';

/**
 * An Ethernet frame (1500) without the IPv6 and UDP headers (48), with room for a tunnel. So datagrams are never
 * fragmented, and a lost fragment cannot lose a whole datagram.
 */
export const maxDatagramBytes = 1_400;

/** In bytes of UTF-8. A record with the longest texts fits into a datagram twice, as sender and as news. */
export const maxTextBytes = {
  // "[", 45 of an IPv6 address with an IPv4 tail, "]:65535".
  addr: 53,
  // HOST_NAME_MAX of Linux.
  hostname: 64,
  // A fully qualified domain name may have 253 characters (RFC 1035), but two of them would not fit.
  name: 200,
  version: 32,
  // SHA-256 in hex.
  hash: 64,
} as const;

/** Seven addresses in addition to the first. Further ones usually belong to bridges of containers. */
export const maxOtherAddrs = 7;
const addrBytes = 16;
/** The size of the two vectors with a record's other addresses, including offsets and padding. */
const addrVectorBytes = 36;

/** How many other addresses fit into a record with these names. Names of usual length leave room for all of them. */
export function roomForAddrs(hostname: string, name: string): number {
  const names = Buffer.byteLength(hostname) + Buffer.byteLength(name);
  const left = maxTextBytes.hostname + maxTextBytes.name - names - addrVectorBytes;
  return Math.max(0, Math.min(maxOtherAddrs, Math.floor(left / addrBytes)));
}

export type Text = keyof typeof maxTextBytes;

/** Returns what is wrong with a text of this kind, or null. */
export function textProblem(kind: Text, text: string): string | null {
  const bytes = Buffer.byteLength(text);
  if (bytes > maxTextBytes[kind]) return `${bytes} bytes, at most ${maxTextBytes[kind]}`;
  if (kind === 'addr') return splitAddr(text) === null ? 'no IP:PORT' : null;
  if (text === '' && kind !== 'name') return 'empty';
  return /\p{Cc}/u.test(text) ? 'a control character' : null;
}

export function isNodeId(text: string): boolean {
  return /^[0-9a-f]{32}$/.test(text);
}

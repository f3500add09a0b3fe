import { isLoopback, splitAddr } from '../../base/address.ts';
import { pick } from '../../base/env.ts';
import { type NodeRecord, sameAddrs } from '../member.ts';
import type { Edit } from './edit.ts';
import type { Peer } from './state.ts';

function isLoopbackAddr(addr: string): boolean {
  return addr.startsWith('127.') || (addr.startsWith('[') && isLoopback(splitAddr(addr)?.host ?? ''));
}

/**
 * Removes loopback addresses from the addresses that another node reports, because on this host they lead to this host.
 */
function usable(self: NodeRecord, addrs: readonly string[]): string[] {
  const onLoopback = isLoopbackAddr(self.addr);
  return addrs.filter((addr) => splitAddr(addr) !== null && (onLoopback || !isLoopbackAddr(addr)));
}

export function sameWhere(a: NodeRecord, b: NodeRecord): boolean {
  return a.addr === b.addr && sameAddrs(a.otherAddrs, b.otherAddrs);
}

/** The record with its usable addresses; null if none of them is usable. */
export function reachable(self: NodeRecord, record: NodeRecord): NodeRecord | null {
  const [addr, ...otherAddrs] = usable(self, [record.addr, ...record.otherAddrs]);
  return addr === undefined ? null : { ...record, addr, otherAddrs };
}

/** An address at which another node saw this one; null if it is already known or unusable. */
export function hint(self: NodeRecord, record: NodeRecord, seenAt: string | null): string | null {
  return seenAt === null || seenAt === record.addr || record.otherAddrs.includes(seenAt)
    ? null
    : (usable(self, [seenAt])[0] ?? null);
}

/** The address from which packets of the node arrive, to tell others, if the node does not report it itself. */
export function seenFrom({ addr, record }: Peer): string | null {
  return addr === record.addr || record.otherAddrs.includes(addr) || isLoopbackAddr(addr) ? null : addr;
}

/** All possible addresses of the node, primary address first. */
export function addressesOf(peer: Peer): string[] {
  const { addr, record, seenAt } = peer;
  return [...new Set([addr, record.addr, ...record.otherAddrs, ...(seenAt === null ? [] : [seenAt])])];
}

/**
 * The next address to try. Skips the last one, and addresses that this host has too (every host has its own
 * 172.17.0.1).
 */
export function elsewhere(draft: Edit, peer: Peer): string | null {
  const { self } = draft.state;
  const last = peer.lastProbe?.addr ?? peer.addr;
  const others = addressesOf(peer).filter(
    (addr) => addr !== last && addr !== self.addr && !self.otherAddrs.includes(addr),
  );
  return pick(draft.env, others);
}

/** The address for the next ping: the primary one, or after a long silence each of the others in turn. */
export function pingAddr(draft: Edit, peer: Peer): string {
  const { env, state } = draft;
  const heardMs = peer.lastReportDirectMs ?? Number.NEGATIVE_INFINITY;
  // In a large cluster, a healthy peer may be silent for long because neither node has probed the other.
  const unanswered = peer.lastProbe !== null && heardMs < peer.lastProbe.atMs;
  const silentMs = env.nowMs - (peer.lastReportDirectMs ?? peer.knownSinceMs);
  if (!unanswered || silentMs < state.config.preFailMs) return peer.addr;
  return elsewhere(draft, peer) ?? peer.addr;
}

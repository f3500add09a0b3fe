import { createHash } from 'node:crypto';
import type { Catalog } from '../protocols.ts';

/** Six bytes, which fit into a gossip record together with the port. */
export function shortDigest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
}

/** The digest of a catalog with `held` has two halves, because nodes differ in that list and agree in the rest. */
export const halfDigest = 6;

export function heldDigest(held: readonly string[]): string {
  return shortDigest(held).slice(0, halfDigest);
}

export function catalogDigest({ shares, ready, held }: Catalog): string {
  const common = shortDigest({ shares, ready });
  return held === undefined ? common : common.slice(0, halfDigest) + heldDigest(held);
}

export function placedIn({ ready, held = [] }: Catalog): readonly string[] {
  return held.length === 0 ? ready : [...held, ...ready];
}

/** `known`: the first half of a digest whose common part the asker has, or empty. */
export function catalogReply(catalog: Catalog, digest: string, known: string): Catalog & { readonly isAsKnown?: true } {
  const { held } = catalog;
  if (held === undefined) return catalog;
  return known === digest.slice(0, halfDigest) ? { shares: [], ready: [], held, isAsKnown: true } : catalog;
}

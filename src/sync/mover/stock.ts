import type { Random } from '../../base/random.ts';
import { hasBit } from '../image/bits.ts';

/** The asker may have requested some of the pieces elsewhere while it waited. */
const maxOffered = 4;
/** How long a request for an offer waits for a wanted piece. */
export const offerWaitMs = 2_000;

/**
 * The wanted pieces that a node has passed on least often, in random order among equals. The first one counts as passed
 * on, so that the next asker gets another one.
 */
export function offerPieces(
  passedOn: Map<number, number>,
  has: (piece: number) => boolean,
  wanted: Uint8Array,
  random: Random,
): readonly number[] {
  const best: { readonly piece: number; readonly rank: number }[] = [];
  for (let piece = 0; piece < 8 * wanted.length; piece++) {
    if (!hasBit(wanted, piece) || !has(piece)) continue;
    const rank = (passedOn.get(piece) ?? 0) + random();
    if (rank >= (best[maxOffered - 1]?.rank ?? Number.POSITIVE_INFINITY)) continue;
    best.push({ piece, rank });
    best.sort((a, b) => a.rank - b.rank).splice(maxOffered);
  }
  const [first] = best;
  if (first !== undefined) passedOn.set(first.piece, Math.floor(first.rank) + 1);
  return best.map(({ piece }) => piece);
}

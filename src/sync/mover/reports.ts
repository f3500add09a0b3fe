import { fingerprintOf } from '../../ssh/public-key.ts';
import type { ImageState, ImageView } from '../api.ts';
import { hasBit } from '../image/bits.ts';
import type { Report } from '../protocols.ts';
import type { Ticket } from '../trust/ticket.ts';

/** For a node that has not stored the ticket, or has not answered. */
export function viewOfTicket(
  { path, id, bytes, time, key }: Ticket,
  state: ImageState,
  reason: string | null,
  since: number,
): ImageView {
  return { path, id, bytes, time, signer: fingerprintOf(key), state, reason, since, percent: 0, rate: 0 };
}

/** A peer can report only on the path that it was asked about, and cannot count more pieces than it has sent bits. */
export function limitedReport({ image, pieces, count = 0, isVacant = false }: Report, path: string): Report {
  if (image === null) return { image, pieces: '', isVacant };
  return { image: { ...image, path }, pieces, count: Math.min(count, 8 * String(pieces).length), isVacant };
}

/** Returns a function that counts the nodes that have a piece. */
export function copiesIn(reports: readonly Report[]): (piece: number) => number {
  const sets = reports.map(({ pieces }) => pieces === true || Buffer.from(pieces, 'base64'));
  return (piece) => sets.reduce((sum, set) => sum + Number(set === true || hasBit(set, piece)), 0);
}

import { fingerprintOf } from '../../ssh/public-key.ts';
import { type ImageState, type ImageView, imageStates } from '../api.ts';
import { hasBit } from '../image/bits.ts';
import type { Report } from '../protocols.ts';
import { isCount } from '../trust/statement.ts';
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

/** Limits a peer's report to the expected types and sizes. Throws if it is not a report at all. */
export function readReport({ image, pieces, count: pieceCount, isVacant }: Report, path: string): Report {
  if (image === null) return { image, pieces: '', isVacant: isVacant === true };
  const text = (value: unknown, max: number): string => String(value).slice(0, max);
  const count = (value: unknown): number => (isCount(value, 8e15) ? value : 0);
  return {
    image: {
      path,
      id: text(image.id, 64),
      bytes: count(image.bytes),
      time: count(image.time),
      signer: text(image.signer, 64),
      state: imageStates.find((state) => state === image.state) ?? 'wanted',
      reason: image.reason === null ? null : text(image.reason, 1_200),
      ...(image.isElsewhere === true && { isElsewhere: true }),
      since: count(image.since),
      percent: count(image.percent),
      rate: count(image.rate),
    },
    pieces: pieces === true || String(pieces),
    count: Math.min(count(pieceCount), 8 * String(pieces).length),
    isVacant: isVacant === true,
  };
}

/** Returns a function that counts the nodes that have a piece. */
export function copiesIn(reports: readonly Report[]): (piece: number) => number {
  const sets = reports.map(({ pieces }) => pieces === true || Buffer.from(pieces, 'base64'));
  return (piece) => sets.reduce((sum, set) => sum + Number(set === true || hasBit(set, piece)), 0);
}

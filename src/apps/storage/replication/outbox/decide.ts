// Decides where the bytes of a chunk come from, and when it may leave.
import type { SendRequest } from '../../model/keeper-api.ts';
import type { ChunkRequest, Part } from '../contract.ts';
import { answerMs, chunkBytes } from '../wire.ts';

/** The stream that an offer has open, and the offset of its next chunk. */
export type Position = Omit<ChunkRequest, 'ticket' | 'max'>;

export type Source =
  | { readonly kind: 'open' }
  | { readonly kind: 'keeper'; readonly request: SendRequest }
  | { readonly kind: 'archive' }
  | { readonly kind: 'refused'; readonly reason: string };

export interface Offered {
  readonly parts: readonly Part[];
  readonly position: Position | undefined;
  /** Whether anything has been read of the tar stream of the requested volume. */
  readonly isArchiveUsed: boolean;
}

export function sourceOf({ parts, position, isArchiveUsed }: Offered, { volume, parent, offset }: Position): Source {
  if (position && position.volume === volume && position.parent === parent && position.offset === offset)
    return { kind: 'open' };
  const part = parts.find((each) => each.volume === volume);
  if (part === undefined) return { kind: 'refused', reason: `the offer does not include ${volume}` };
  if (part.parents !== null)
    return { kind: 'keeper', request: { snapshot: part.meta.id, offset, ...(parent && { parent }) } };
  if (offset > 0 || isArchiveUsed)
    return { kind: 'refused', reason: 'a tar stream cannot continue after an interruption' };
  return { kind: 'archive' };
}

export interface Turn {
  readonly waitMs: number;
  /** 0: the turn of the chunk does not come within the time for an answer. */
  readonly bytes: number;
  /** When the next chunk may leave. */
  readonly freeAtMs: number;
}

/** All transfers of a host share one rate, in bytes per second. */
export function turnOf(freeAtMs: number, rate: number, nowMs: number): Turn {
  const waitMs = Math.max(0, freeAtMs - nowMs);
  const bytes = waitMs > answerMs ? 0 : Math.min(chunkBytes, Math.ceil(rate / 10));
  return { waitMs: Math.min(waitMs, answerMs), bytes, freeAtMs: nowMs + waitMs + (1_000 * bytes) / rate };
}

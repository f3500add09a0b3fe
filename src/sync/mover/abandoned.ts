import type { Progress } from '../api.ts';
import type { StoredImage } from '../protocols.ts';

/** Shorter than the minute after which a waiting image is a problem. */
export const abandonedMs = 30_000;

/** What a node knows about the sources of an image that it wants. */
export interface Prospect {
  /** When an uploader has last asked any node for the progress. */
  readonly heardMs: number;
  /** A peer has had the image. If that peer is gone, the image is lost and not abandoned. */
  readonly wasPlaced: boolean;
}

/** False: the image is needed or has existed, so the node waits for it and reports that. */
export function mayBeWithdrawn(
  { isUrgent, isPlaced }: Pick<StoredImage, 'isUrgent' | 'isPlaced'>,
  { wasPlaced }: Prospect,
): boolean {
  return !isUrgent && !isPlaced && !wasPlaced;
}

/** Whether the uploader has left before the cluster had all pieces. */
export function isAbandoned(
  { state, since }: Pick<Progress, 'state' | 'since'>,
  { heardMs }: Prospect,
  nowMs: number,
): boolean {
  return state === 'waits: source' && nowMs - Math.max(since, heardMs) > abandonedMs;
}

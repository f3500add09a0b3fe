import { setTimeout as sleep } from 'node:timers/promises';
import type { Sync } from '../../sync/shell.ts';
import { missingImages } from '../model/missing-images.ts';

export interface Lender {
  readonly images: {
    /** False: each host has all images. */
    readonly isSelective: boolean;
    /** The host fetches the image and keeps it until the result is called. */
    borrow(path: string): () => void;
  };
  readonly sync: Pick<Sync, 'summary'>;
  readonly signal: AbortSignal;
}

const lookMs = 200;
/** The limit is on the time without progress, because a large image may take any time. */
const stalledMs = 120_000;

/** Fetches an image that other hosts keep, and keeps it during `use`. If it does not arrive, `use` runs without it. */
export async function withBorrowedImage<T>(
  { images, sync, signal }: Lender,
  path: string,
  use: () => Promise<T>,
): Promise<T> {
  if (!images.isSelective) return use();
  const giveBack = images.borrow(path);
  try {
    let last = { percent: 0, atMs: performance.now() };
    while (performance.now() - last.atMs < stalledMs && missingImages([path], sync.summary.ready).length === 0) {
      const image = sync.summary.shares.flatMap((share) => share.images).find((each) => each.path === path);
      if (image === undefined || ['ready', 'refused', 'conflict', 'waits: disk'].includes(image.state)) break;
      if (image.percent !== last.percent) last = { percent: image.percent, atMs: performance.now() };
      await sleep(lookMs, undefined, { signal });
    }
    return await use();
  } finally {
    giveBack();
  }
}

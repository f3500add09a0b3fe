import { setTimeout as sleep } from 'node:timers/promises';
import type { IndexTable } from '../image/index-table.ts';
import type { Verification, Verified } from '../protocols.ts';
import { contentDamage, inspect } from './damage.ts';
import type { SharePlacer } from './keeper.ts';
import type { Placed } from './ledger.ts';
import { minSpareFiles } from './spares.ts';

/** A disk can damage a file without changing its inode, so all files are hashed again after this time. */
const hashCountsMs = 86_400_000;
/** Longer than a tick of the clock that the kernel uses for inodes. */
const tickMs = 20;
/** A smaller image is hashed in a few hundredths of a second, so it is hashed each time. */
const minLargeBytes = 32 * 1024 * 1024;
/** The instances of one deployment start within this time, while a spare changes all inodes of their image. */
const rolloutMs = 600_000;
/** The first of them starts within this time after the placer has hashed the image. */
const firstStartMs = 15_000;

/** Finds damage in the placed images of one share, and notes it in the ledger. The keeper then wants the image again. */
export class Verifier {
  readonly #keeper: SharePlacer;
  readonly #onDamage: () => void;
  readonly #hashing = new WeakMap<Placed, Promise<void>>();

  constructor(keeper: SharePlacer, onDamage: () => void) {
    this.#keeper = keeper;
    this.#onDamage = onDamage;
  }

  async verify({ path, depth, waitMs }: Verification): Promise<Verified> {
    const { store, nowMs } = this.#keeper;
    const placed = store.ledger.paths.get(path)?.placed;
    // Without its index, nothing speaks against an image.
    const layout = placed === undefined || placed.damage !== undefined ? null : store.indexes.layout(placed.id);
    if (placed === undefined || layout === null) return { damage: placed?.damage ?? null, isComplete: true };
    const startMs = nowMs();
    const isWithin = (atMs: number, spanMs: number): boolean => atMs <= startMs && startMs - atMs < spanMs;
    const { atMs, checkedMs = atMs, hashedMs = atMs } = placed;
    const isWhole = depth === 'whole' || !isLarge(layout) || !isWithin(hashedMs, hashCountsMs) || checkedMs > startMs;
    const folder = store.folderOf(path);
    const { damage, edited, touched } = inspect(folder, layout, isWhole ? 0 : checkedMs - tickMs);
    this.#note(path, placed, damage ?? (await contentDamage(folder, edited)));
    const isRollout =
      !isWhole && (isWithin(atMs, firstStartMs) || (depth === 'in-use' && isWithin(checkedMs, rolloutMs)));
    if (placed.damage !== undefined || isRollout) return { damage: placed.damage ?? null, isComplete: true };

    const hash = async (): Promise<void> => {
      this.#note(path, placed, await contentDamage(folder, touched));
      if (!isLarge(layout)) return;
      Object.assign(placed, { checkedMs: startMs, ...(isWhole && { hashedMs: startMs }) });
      if (touched.length > 0) this.#save();
    };
    const running = depth === 'whole' ? undefined : this.#hashing.get(placed);
    const hashing = running ?? hash().finally(() => this.#hashing.delete(placed));
    this.#hashing.set(placed, hashing);
    const limits = waitMs === undefined || !isLarge(layout) ? [] : [sleep(waitMs, false, { ref: false })];
    const isComplete = await Promise.race([hashing.then(() => true), ...limits]);
    return { damage: placed.damage ?? null, isComplete };
  }

  #note(path: string, placed: Placed, damage: string | null): void {
    // The image may have been replaced or removed while it was read.
    if (damage === null || this.#keeper.store.ledger.paths.get(path)?.placed !== placed) return;
    placed.damage = damage;
    this.#onDamage();
  }

  #save(): void {
    try {
      this.#keeper.store.ledger.save();
    } catch {
      // The times only save work, and the keeper reports a ledger that cannot be written.
    }
  }
}

function isLarge({ fileCount, bytes }: IndexTable): boolean {
  return fileCount >= minSpareFiles || bytes >= minLargeBytes;
}
